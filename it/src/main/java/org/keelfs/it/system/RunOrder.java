package org.keelfs.it.system;

import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.keelfs.it.system.host.Choices;

/**
 * The description of one run, as it is sent to a {@link SimulatorWorker}.
 *
 * @param settings overrides for the settings that the seed would choose
 * @param scene a method as CLASS#METHOD, which takes the {@link Simulation}; empty for random
 *     faults
 * @param log the file to which all events are written if the run fails
 * @param alwaysLogs whether the events are also written after a successful run
 * @param debug the package or class whose DEBUG lines are included in the events; empty for none
 */
public record RunOrder(
        long seed,
        Map<String, String> settings,
        String scene,
        String log,
        boolean alwaysLogs,
        String debug) {

    /**
     * Parses settings. A later one replaces an earlier one of the same name.
     *
     * @param words each NAME=VALUE
     */
    public static Map<String, String> parse(List<String> words) {
        var settings = new TreeMap<String, String>();
        for (String word : words) {
            String[] parts = word.split("=", 2);
            if (parts.length < 2) {
                throw new Choices.BadSetting(
                        "'" + word + "' is not a setting of the form NAME=VALUE");
            }
            settings.put(parts[0], parts[1]);
        }
        return settings;
    }
}
