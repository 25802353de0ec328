package org.keelfs.it.system.weave;

import static java.lang.constant.ConstantDescs.CD_Object;
import static java.lang.constant.ConstantDescs.CD_String;
import static java.lang.constant.ConstantDescs.CD_int;
import static java.lang.constant.ConstantDescs.CD_void;
import static java.lang.constant.ConstantDescs.MTD_void;
import static org.keelfs.it.system.weave.Redirections.HOST_CALLS;
import static org.keelfs.it.system.weave.Redirections.JDK_HOOKS;

import java.lang.classfile.ClassBuilder;
import java.lang.classfile.ClassElement;
import java.lang.classfile.ClassFile;
import java.lang.classfile.ClassHierarchyResolver;
import java.lang.classfile.ClassModel;
import java.lang.classfile.ClassTransform;
import java.lang.classfile.CodeBuilder;
import java.lang.classfile.CodeElement;
import java.lang.classfile.CodeTransform;
import java.lang.classfile.Label;
import java.lang.classfile.MethodModel;
import java.lang.classfile.MethodTransform;
import java.lang.classfile.Opcode;
import java.lang.classfile.TypeKind;
import java.lang.classfile.instruction.FieldInstruction;
import java.lang.classfile.instruction.InvokeDynamicInstruction;
import java.lang.classfile.instruction.InvokeInstruction;
import java.lang.classfile.instruction.MonitorInstruction;
import java.lang.classfile.instruction.ReturnInstruction;
import java.lang.constant.ClassDesc;
import java.lang.constant.ConstantDesc;
import java.lang.constant.DirectMethodHandleDesc;
import java.lang.constant.DynamicCallSiteDesc;
import java.lang.constant.MethodHandleDesc;
import java.lang.constant.MethodTypeDesc;
import java.lang.invoke.MethodType;
import java.lang.reflect.AccessFlag;
import java.lang.reflect.Method;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashSet;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.keelfs.it.system.weave.Redirections.Body;
import org.keelfs.it.system.weave.Redirections.Fixed;
import org.keelfs.it.system.weave.Redirections.Hook;

/**
 * Applies the {@link Redirections} to classes, and puts a preemption point before each lock, atomic
 * operation and volatile access of the product. Used by one thread.
 */
final class ClassWeaver {
    /** A preemption point is identified by a hash of its location, with this many bits. */
    private static final int SITE_BITS = 17;

    private static final ClassDesc THREAD = ClassDesc.of("java.lang.Thread");
    private static final ClassDesc EXECUTOR = ClassDesc.of("java.util.concurrent.Executor");
    private static final MethodTypeDesc ON_OPENED =
            MethodTypeDesc.of(CD_void, ClassDesc.of("java.lang.AutoCloseable"), CD_String);

    /** Stack maps need supertypes, which are unknown for the optional dependencies of libraries. */
    private static final ClassFile FORMAT =
            ClassFile.of(
                    ClassFile.ClassHierarchyResolverOption.of(
                            ClassHierarchyResolver.ofResourceParsing(
                                            ClassLoader.getSystemClassLoader())
                                    .orElse(
                                            _ ->
                                                    ClassHierarchyResolver.ClassHierarchyInfo
                                                            .ofClass(CD_Object))
                                    .cached()));

    /** The synchronized methods and volatile fields of the product. */
    private final Set<String> synchronizing = new HashSet<>();

    private final Set<String> found = new HashSet<>();
    private boolean changed;

    /**
     * @param classes all classes whose synchronized methods and volatile fields the woven ones use
     */
    ClassWeaver(Collection<ClassModel> classes) {
        for (ClassModel type : classes) {
            String name = type.thisClass().asInternalName();
            if (Redirections.isPreemptible(name)) {
                type.methods().stream()
                        .filter(method -> method.flags().has(AccessFlag.SYNCHRONIZED))
                        .forEach(method -> synchronizing.add(name + "." + method.methodName()));
                type.fields().stream()
                        .filter(field -> field.flags().has(AccessFlag.VOLATILE))
                        .forEach(field -> synchronizing.add(name + "." + field.fieldName()));
            }
        }
    }

    static ClassModel parse(byte[] classFile) {
        return FORMAT.parse(classFile);
    }

    static byte[] bytesOf(ClassModel type) {
        return FORMAT.transformClass(type, ClassTransform.ACCEPT_ALL);
    }

    /** The members named in {@link Redirections} that have been woven so far. */
    Set<String> found() {
        return found;
    }

    /** Returns the woven class file, or null if the class needs no change. */
    byte @Nullable [] weave(ClassModel type) {
        String owner = type.thisClass().asInternalName();
        ClassTransform members = (out, element) -> weaveMember(out, element, owner);
        changed = false;
        byte[] woven =
                FORMAT.transformClass(
                        type,
                        members.andThen(ClassTransform.endHandler(out -> addMembers(out, owner))));
        return changed ? woven : null;
    }

    private void weaveMember(ClassBuilder out, ClassElement element, String owner) {
        if (!(element instanceof MethodModel method) || method.code().isEmpty()) {
            out.with(element);
            return;
        }
        String name = owner + "." + method.methodName();
        String overload = name + "/" + method.methodTypeSymbol().parameterCount();
        String listed = Redirections.BODIES.containsKey(name) ? name : overload;
        if (Redirections.BODIES.get(listed) instanceof Body body) {
            onFound(listed);
            out.withMethodBody(
                    method.methodName(),
                    method.methodType(),
                    method.flags().flagsMask(),
                    code -> replaceBody(code, method, body));
        } else if (!name.equals("java/lang/Enum.hashCode")) {
            var weaver = new CodeWeaver(owner, method, name, overload);
            out.transformMethod(method, MethodTransform.transformingCode(weaver));
        }
    }

    private void onFound(String member) {
        found.add(member);
        changed = true;
    }

    private static void replaceBody(CodeBuilder code, MethodModel method, Body body) {
        TypeKind result = TypeKind.from(method.methodTypeSymbol().returnType());
        switch (body) {
            case Hook hook -> {
                int receivers = method.flags().has(AccessFlag.STATIC) ? 0 : 1;
                int arguments = receivers + method.methodTypeSymbol().parameterCount();
                MethodTypeDesc type = typeOf(hook, arguments);
                loadArguments(code, type, 0);
                code.invokestatic(hook.owner(), hook.name(), type);
            }
            case Fixed fixed when result != TypeKind.VOID -> code.loadConstant(fixed.value());
            case Fixed _ -> {}
        }
        code.return_(result);
    }

    /** The type of the hook's overload that takes the most of these arguments. */
    private static MethodTypeDesc typeOf(Hook hook, int argumentsMax) {
        return hookTypes(hook.owner(), hook.name())
                .filter(type -> type.parameterCount() <= argumentsMax)
                .max(Comparator.comparingInt(MethodTypeDesc::parameterCount))
                .orElseThrow(() -> new WeavingException("no hook fits: " + hook));
    }

    private static Stream<MethodTypeDesc> hookTypes(ClassDesc owner, String name) {
        try {
            String className = owner.packageName() + "." + owner.displayName();
            Method[] all =
                    Class.forName(className, false, ClassLoader.getSystemClassLoader())
                            .getMethods();
            return Stream.of(all)
                    .filter(method -> method.getName().equals(name))
                    .map(
                            method ->
                                    MethodType.methodType(
                                            method.getReturnType(), method.getParameterTypes()))
                    .map(type -> type.describeConstable().orElseThrow());
        } catch (ClassNotFoundException e) {
            throw new WeavingException("the class of the hooks is missing: " + e.getMessage());
        }
    }

    private static void loadArguments(CodeBuilder code, MethodTypeDesc type, int firstSlot) {
        int slot = firstSlot;
        for (ClassDesc parameter : type.parameterList()) {
            TypeKind kind = TypeKind.from(parameter);
            code.loadLocal(kind.asLoadable(), slot);
            slot += kind.slotSize();
        }
    }

    /**
     * The simulator's JVM gives all objects the same identity hash, so that hash tables have the
     * same order in every run. Classes and enums get the hashes of their names, because the JDK's
     * own tables would otherwise be slow.
     */
    private void addMembers(ClassBuilder out, String owner) {
        if (owner.equals("java/lang/Thread")) {
            out.withField("twin", THREAD, ClassFile.ACC_PRIVATE);
        } else if (owner.equals("java/lang/Class") || owner.equals("java/lang/Enum")) {
            changed = true;
            String name = owner.endsWith("Enum") ? "name" : "getName";
            out.withMethodBody(
                    "hashCode",
                    MethodTypeDesc.of(CD_int),
                    ClassFile.ACC_PUBLIC | ClassFile.ACC_FINAL,
                    code ->
                            code.aload(0)
                                    .invokevirtual(
                                            ClassDesc.ofInternalName(owner),
                                            name,
                                            MethodTypeDesc.of(CD_String))
                                    .invokevirtual(CD_String, "hashCode", MethodTypeDesc.of(CD_int))
                                    .ireturn());
        }
    }

    /** Weaves the code of one method. */
    private final class CodeWeaver implements CodeTransform {
        private final MethodModel method;
        private final String name;
        private final String overload;
        private final boolean inJdk;
        private final boolean preemptible;
        private final boolean unscheduled;
        private int points;
        private @Nullable Label begin;

        CodeWeaver(String owner, MethodModel method, String name, String overload) {
            this.method = method;
            this.name = name;
            this.overload = overload;
            this.inJdk = owner.startsWith("java/") || owner.startsWith("sun/");
            this.preemptible = Redirections.isPreemptible(owner);
            // All simulated processes share a class's monitor, so none may be stopped while it
            // holds one.
            boolean locksClass =
                    preemptible
                            && method.flags().has(AccessFlag.STATIC)
                            && method.flags().has(AccessFlag.SYNCHRONIZED);
            this.unscheduled =
                    locksClass || (!inJdk && method.methodName().equalsString("<clinit>"));
        }

        @Override
        public void atStart(CodeBuilder code) {
            if (unscheduled) {
                addToUnscheduledDepth(code, 1);
                begin = code.newBoundLabel();
            } else if (Redirections.TO_TWIN.contains(overload)) {
                onFound(overload);
                forwardToTwin(code);
            }
        }

        @Override
        public void atEnd(CodeBuilder code) {
            if (unscheduled) {
                Label handler = code.newBoundLabel();
                addToUnscheduledDepth(code, -1);
                code.athrow().exceptionCatchAll(Objects.requireNonNull(begin), handler, handler);
            }
        }

        @Override
        public void accept(CodeBuilder code, CodeElement element) {
            switch (element) {
                case InvokeInstruction call -> weaveCall(code, call);
                case InvokeDynamicInstruction call -> weaveMethodReference(code, call);
                case FieldInstruction access -> weaveFieldAccess(code, access);
                case MonitorInstruction lock when lock.opcode() == Opcode.MONITORENTER -> {
                    addPoint(code);
                    code.with(lock);
                }
                case ReturnInstruction exit -> {
                    if (unscheduled) {
                        addToUnscheduledDepth(code, -1);
                    } else if (name.equals(Redirections.OPEN_CHANNEL)
                            && method.methodTypeSymbol().parameterType(1).equals(CD_String)) {
                        onFound(name);
                        code.dup().aload(1).invokestatic(JDK_HOOKS, "onOpened", ON_OPENED);
                    }
                    code.with(exit);
                }
                default -> code.with(element);
            }
        }

        /** Writes {@code if (twin != null) return twin.method(arguments)}. */
        private void forwardToTwin(CodeBuilder code) {
            String called = method.methodName().stringValue();
            MethodTypeDesc type = method.methodTypeSymbol();
            if (called.equals("start")) {
                type = MTD_void;
                code.aload(0)
                        .aload(0)
                        .invokestatic(JDK_HOOKS, "twinOf", MethodTypeDesc.of(THREAD, THREAD))
                        .putfield(THREAD, "twin", THREAD);
            }
            Label withoutTwin = code.newLabel();
            code.aload(0).getfield(THREAD, "twin", THREAD).ifnull(withoutTwin);
            code.aload(0).getfield(THREAD, "twin", THREAD);
            loadArguments(code, type, 1);
            code.invokevirtual(THREAD, called, type)
                    .return_(TypeKind.from(type.returnType()))
                    .labelBinding(withoutTwin);
        }

        private void weaveCall(CodeBuilder code, InvokeInstruction call) {
            String called = call.name().stringValue();
            String target = call.owner().asInternalName() + "." + called;
            if (Redirections.CLOCKS.contains(target)) {
                changed = true;
                code.invokestatic(JDK_HOOKS, called, call.typeSymbol());
                return;
            }
            if (!inJdk && Redirections.CALLS.contains(target)) {
                redirectToHost(code, call);
                return;
            }
            boolean concurrent = Redirections.isConcurrent(call.owner().asInternalName());
            if ((concurrent && !called.equals("<init>")) || synchronizing.contains(target)) {
                addPoint(code);
            }
            code.with(call);
            if (concurrent && called.startsWith("unlock")) {
                addPoint(code);
            } else if (Redirections.WATCHED.contains(target)) {
                onFound(target);
                code.dup()
                        .invokestatic(
                                HOST_CALLS, "onCreated", MethodTypeDesc.of(CD_void, CD_Object));
            } else if (preemptible && Redirections.OPENERS.contains(target)) {
                changed = true;
                code.dup().aconst_null().invokestatic(JDK_HOOKS, "onOpened", ON_OPENED);
            }
        }

        private void redirectToHost(CodeBuilder code, InvokeInstruction call) {
            String called = call.name().stringValue();
            MethodTypeDesc type =
                    call.opcode() == Opcode.INVOKESTATIC
                            ? call.typeSymbol()
                            : call.typeSymbol().insertParameterTypes(0, call.owner().asSymbol());
            if (hookTypes(HOST_CALLS, called).noneMatch(type::equals)) {
                throw new WeavingException(
                        "HostCalls lacks %s%s for %s"
                                .formatted(called, type.displayDescriptor(), name));
            }
            changed = true;
            code.invokestatic(HOST_CALLS, called, type);
        }

        /** Redirects {@code System::nanoTime} and {@code System::currentTimeMillis}. */
        private void weaveMethodReference(CodeBuilder code, InvokeDynamicInstruction call) {
            ConstantDesc[] arguments = call.bootstrapArgs().toArray(ConstantDesc[]::new);
            if (arguments.length > 1
                    && arguments[1] instanceof DirectMethodHandleDesc target
                    && Redirections.CLOCKS.contains(
                            "java/lang/"
                                    + target.owner().displayName()
                                    + "."
                                    + target.methodName())) {
                changed = true;
                arguments[1] =
                        MethodHandleDesc.ofMethod(
                                target.kind(),
                                JDK_HOOKS,
                                target.methodName(),
                                target.invocationType());
                code.invokedynamic(
                        DynamicCallSiteDesc.of(
                                call.bootstrapMethod(),
                                call.name().stringValue(),
                                call.typeSymbol(),
                                arguments));
            } else {
                code.with(call);
            }
        }

        private void weaveFieldAccess(CodeBuilder code, FieldInstruction access) {
            String field = access.owner().asInternalName() + "." + access.name();
            if (field.equals(Redirections.ASYNC_POOL)
                    && access.opcode() == Opcode.GETSTATIC
                    && name.startsWith(Redirections.FUTURE + ".")) {
                onFound(field);
                code.invokestatic(JDK_HOOKS, "asyncPool", MethodTypeDesc.of(EXECUTOR));
                return;
            }
            if (field.equals(Redirections.SCHEDULER) && access.opcode() == Opcode.PUTFIELD) {
                onFound(field);
                code.aload(0)
                        .invokestatic(
                                JDK_HOOKS,
                                "schedulerOf",
                                MethodTypeDesc.of(EXECUTOR, EXECUTOR, THREAD));
            } else if (synchronizing.contains(field)) {
                addPoint(code);
            }
            code.with(access);
        }

        private void addPoint(CodeBuilder code) {
            if (preemptible) {
                changed = true;
                int site = ((overload + points++).hashCode() * 0x9E3779B9) >>> (32 - SITE_BITS);
                code.loadConstant(site)
                        .invokestatic(
                                Redirections.PREEMPTION, "at", MethodTypeDesc.of(CD_void, CD_int));
            }
        }

        private void addToUnscheduledDepth(CodeBuilder code, int change) {
            changed = true;
            code.getstatic(JDK_HOOKS, "unscheduledDepth", CD_int)
                    .loadConstant(change)
                    .iadd()
                    .putstatic(JDK_HOOKS, "unscheduledDepth", CD_int);
        }
    }
}
