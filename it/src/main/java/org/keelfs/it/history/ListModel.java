package org.keelfs.it.history;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * A file of records of one length that is appended to and emptied. Each record is appended once.
 *
 * @param places where reads show the records, counted from 0. A record never moves, so an append at
 *     another place is impossible. Without this rule, the search would try all orders of appends
 *     that ran at the same time.
 */
public record ListModel(Map<Long, Integer> places) implements ObjectModel<List<Long>> {
    /** Length of a record (historian.c). */
    static final int BYTES = 16;

    /** The model for these calls. */
    static ListModel of(List<RecordedCall> calls) {
        var places = new HashMap<Long, Integer>();
        for (RecordedCall call : calls) {
            if (call.what().equals("read") && !call.answer().isEmpty()) {
                String[] records = call.answer().split(",");
                for (int i = 0; i < records.length; i++) {
                    places.put(Long.valueOf(records[i]), i);
                }
            }
        }
        return new ListModel(places);
    }

    @Override
    public List<Long> initial() {
        return List.of();
    }

    @Override
    public @Nullable List<Long> after(List<Long> state, RecordedCall call) {
        return switch (call.what()) {
            case "append" -> {
                int place = places.getOrDefault(call.number(0), state.size());
                if (place != state.size()) {
                    yield null;
                }
                var longer = new ArrayList<Long>(state.size() + 1);
                longer.addAll(state);
                longer.add(call.number(0));
                yield List.copyOf(longer);
            }
            case "empty" -> List.of();
            case "read" -> call.answer().equals(text(state)) ? state : null;
            case "bytes" ->
                    call.answer().equals(Long.toString((long) state.size() * BYTES)) ? state : null;
            case KernelLimit.OLD_SIZE ->
                    KernelLimit.fitsOldSize(call, (long) state.size() * BYTES) ? state : null;
            case KernelLimit.SHORT_READ ->
                    call.answer().isEmpty() || (text(state) + ",").startsWith(call.answer() + ",")
                            ? state
                            : null;
            default -> throw new IllegalArgumentException(call.toString());
        };
    }

    private static String text(List<Long> records) {
        var text = new StringBuilder();
        for (long record : records) {
            text.append(text.isEmpty() ? "" : ",").append(record);
        }
        return text.toString();
    }
}
