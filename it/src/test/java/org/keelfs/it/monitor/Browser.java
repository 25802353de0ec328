package org.keelfs.it.monitor;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.keelfs.it.cluster.Cluster;
import org.openqa.selenium.By;
import org.openqa.selenium.NoSuchElementException;
import org.openqa.selenium.OutputType;
import org.openqa.selenium.StaleElementReferenceException;
import org.openqa.selenium.WebElement;
import org.openqa.selenium.chrome.ChromeDriver;
import org.openqa.selenium.chrome.ChromeDriverService;
import org.openqa.selenium.chrome.ChromeOptions;

/** A headless Chromium, found on the PATH. */
final class Browser implements AutoCloseable {
    private final ChromeDriver driver;

    /**
     * @param profile a new directory for what the browser writes
     */
    Browser(Path profile) throws IOException {
        var options = new ChromeOptions();
        options.setBinary(program("chromium").toString());
        options.setAcceptInsecureCerts(true);
        options.addArguments(
                "--headless",
                "--disable-gpu",
                "--hide-scrollbars",
                "--disable-quic",
                "--no-first-run",
                "--disable-background-networking",
                "--disable-component-update",
                "--disable-sync",
                "--user-data-dir=" + profile);
        if (Files.getOwner(Path.of("/proc/self")).getName().equals("root")) {
            options.addArguments("--no-sandbox"); // Chromium refuses to start as root without it.
        }
        var service =
                new ChromeDriverService.Builder()
                        .usingDriverExecutable(program("chromedriver"))
                        .build();
        driver = new ChromeDriver(service, options);
    }

    private static File program(String name) {
        return Stream.of(System.getenv("PATH").split(":"))
                .map(directory -> Path.of(directory, name).toFile())
                .filter(File::canExecute)
                .findFirst()
                .orElseThrow(() -> new AssertionError("no " + name + " on the PATH"));
    }

    void open(String address) {
        driver.get(address);
    }

    /** A window of this size. */
    void resize(int width, int height, boolean dark) {
        driver.executeCdpCommand(
                "Emulation.setDeviceMetricsOverride",
                Map.of("width", width, "height", height, "deviceScaleFactor", 1, "mobile", false));
        driver.executeCdpCommand(
                "Emulation.setEmulatedMedia",
                Map.of(
                        "features",
                        List.of(
                                Map.of(
                                        "name",
                                        "prefers-color-scheme",
                                        "value",
                                        dark ? "dark" : "light"))));
    }

    String text(String selector) {
        try {
            return driver.findElement(By.cssSelector(selector)).getText();
        } catch (StaleElementReferenceException | NoSuchElementException _) {
            return ""; // The page was just filled again, or is still loading after the login.
        }
    }

    /** Waits until the element shows this text. */
    void await(String selector, String text) {
        Cluster.await(
                Duration.ofSeconds(60),
                text + " in " + selector,
                () -> text(selector).contains(text));
    }

    /** The element that has the keyboard. */
    WebElement focused() {
        return driver.switchTo().activeElement();
    }

    WebElement element(String selector) {
        return driver.findElement(By.cssSelector(selector));
    }

    Object script(String script, Object... arguments) {
        return driver.executeScript(script, arguments);
    }

    /** Replaces a text everywhere until the page is filled again. */
    void replace(String text, String by) {
        script(
                """
                const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
                while (texts.nextNode()) {
                    const node = texts.currentNode;
                    node.data = node.data.replaceAll(arguments[0], arguments[1]);
                }
                """,
                text,
                by);
    }

    /** Writes what the window shows. */
    void screenshot(Path file) throws IOException {
        Files.createDirectories(file.getParent());
        Files.write(file, driver.getScreenshotAs(OutputType.BYTES));
    }

    @Override
    public void close() {
        driver.quit();
    }
}
