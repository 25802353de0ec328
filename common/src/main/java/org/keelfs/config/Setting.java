package org.keelfs.config;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;

/** Documents one component of a configuration record and gives its default value. */
@Retention(RetentionPolicy.RUNTIME)
@Target(ElementType.RECORD_COMPONENT)
public @interface Setting {
    /** The value of a setting that must be given. */
    String REQUIRED = "\0required";

    /** The default of a number that the process derives from its host. The component is 0 then. */
    String AUTO = "auto";

    /** Meaning of the setting. */
    String doc();

    /** The default value, as it would be written in the file. An empty string means "none". */
    String value() default REQUIRED;

    /** The permitted values of a string setting. If empty, any value is permitted. */
    String[] oneOf() default {};

    /** Least value of a number, in the unit of the component. */
    long min() default 0;

    /** Greatest value of a number, in the unit of the component. */
    long max() default Integer.MAX_VALUE;
}
