package org.keelfs.cli.output;

import java.util.ArrayList;
import java.util.List;
import java.util.StringJoiner;
import java.util.stream.Stream;
import org.keelfs.base.Invariant;
import org.keelfs.base.Printable;

/**
 * A table for the terminal. Each column is as wide as its widest cell, and a row is always one
 * line. Picocli's TextTable is not used because it wraps cells, interprets markup in them and
 * cannot align numbers. Confined to one thread.
 */
public final class Table {
    private static final String GAP = "  ";

    private static final class Column {
        final String title;
        final boolean alignsRight;
        int width;

        Column(String title, boolean alignsRight) {
            this.title = title;
            this.alignsRight = alignsRight;
            this.width = title.length();
        }
    }

    private final List<Column> columns = new ArrayList<>();
    private final List<List<String>> rows = new ArrayList<>();

    /** Adds columns of text. */
    public Table left(String... titles) {
        Stream.of(titles).forEach(title -> columns.add(new Column(title, false)));
        return this;
    }

    /** Adds columns of numbers. */
    public Table right(String... titles) {
        Stream.of(titles).forEach(title -> columns.add(new Column(title, true)));
        return this;
    }

    /** Adds a row with one cell for each column. Control characters are shown as escapes. */
    public void add(Object... cells) {
        Invariant.check(cells.length == columns.size(), "a row needs one cell for each column");
        List<String> row = Stream.of(cells).map(cell -> Printable.of(cell.toString())).toList();
        for (int i = 0; i < cells.length; i++) {
            Column column = columns.get(i);
            column.width = Math.max(column.width, row.get(i).length());
        }
        rows.add(row);
    }

    /** The line of the titles. Call this after the last {@link #add}. */
    public String header() {
        return line(columns.stream().map(column -> column.title).toList());
    }

    /** One line for each row. */
    public List<String> rows() {
        return rows.stream().map(this::line).toList();
    }

    /** Prints the header and the rows to standard output. */
    public void print() {
        System.out.println(header());
        rows().forEach(System.out::println);
    }

    private String line(List<String> cells) {
        var line = new StringJoiner(GAP);
        for (int i = 0; i < cells.size(); i++) {
            Column column = columns.get(i);
            String cell = cells.get(i);
            String padding = " ".repeat(column.width - cell.length());
            if (column.alignsRight) {
                line.add(padding + cell);
            } else {
                line.add(i == cells.size() - 1 ? cell : cell + padding);
            }
        }
        return line.toString();
    }
}
