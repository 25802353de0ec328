package org.keelfs.it.bench;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.io.StringReader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.xml.sax.InputSource;

/** The parts of {@code scripts/bench --report} that need no cluster. */
final class PackBenchReportTest {
    @Test
    void aReportReplacesOnlyTheEarlierReport() {
        String first = PackBenchReport.TITLE + "\nold\n\n### Part\n\nold\n";
        String second = PackBenchReport.TITLE + "\nnew\n";
        for (String rest : List.of("", "\n## Metadata failover\n\ntext\n")) {
            String page = PackBenchReport.withSection("# Title\n" + rest, first);
            assertEquals("# Title\n\n" + first + rest, page);
            assertEquals("# Title\n\n" + second + rest, PackBenchReport.withSection(page, second));
        }
    }

    @Test
    void aFlameGraphOfManyStacksIsSmallAndWellFormed() throws Exception {
        var graph = new FlameGraph();
        for (int i = 0; i < 500; i++) {
            String rare = "org.keelfs.Rare.method" + i;
            graph.add(List.of("org.keelfs.cli.Main.<init>", rare, rare, rare, rare, rare));
        }
        String svg = graph.svg();
        assertTrue(svg.length() <= FlameGraph.BYTES_MAX);
        var picture =
                DocumentBuilderFactory.newInstance()
                        .newDocumentBuilder()
                        .parse(new InputSource(new StringReader(svg)));
        assertEquals(
                "Main.<init> 100.0%",
                picture.getElementsByTagName("title").item(1).getTextContent());
    }

    @Test
    void aWrongCopyIsNoticed(@TempDir Path directory) throws IOException {
        BenchFile file = BenchFile.random(directory.resolve("file"), 1);
        byte[] bytes = Files.readAllBytes(file.path());
        file.verify(Files.write(directory.resolve("copy"), bytes));
        bytes[bytes.length - 1] ^= 1;
        Path wrong = Files.write(directory.resolve("copy"), bytes);
        assertThrows(IOException.class, () -> file.verify(wrong));
    }
}
