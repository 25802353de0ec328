package org.keelfs.port;

import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * One HTTP/1.1 request and its response. A connection carries a single request. The JDK's HTTP
 * server is not used, because it cannot close idle connections in favour of a new client. Used by
 * one thread.
 */
public final class HttpCall {
    /** Request line and headers. A browser sends the cookies of all ports of a host. */
    private static final int HEAD_BYTES_MAX = 16 << 10;

    private static final int HEADERS_MAX = 100;
    private static final int BODY_BYTES_MAX = 1_000;

    private final Map<String, String> headers = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
    private final StringBuilder answerHeaders = new StringBuilder();
    private final OutputStream out;
    private final String method;
    private final String target;
    private final byte[] body;

    /**
     * Waits for a request.
     *
     * @throws IOException when the request is garbled or too long
     */
    public HttpCall(Socket socket) throws IOException {
        var in = new BufferedInputStream(socket.getInputStream());
        List<String> lines = head(in).lines().limit(HEADERS_MAX).toList();
        String[] words = lines.getFirst().split(" ", -1);
        if (words.length != 3 || !words[2].startsWith("HTTP/1.")) {
            throw new IOException("no HTTP request");
        }
        for (String line : lines.subList(1, lines.size())) {
            int colon = line.indexOf(':');
            if (colon > 0) {
                headers.putIfAbsent(line.substring(0, colon), line.substring(colon + 1).strip());
            }
        }
        String length = headers.getOrDefault("Content-Length", "0");
        if (!length.matches("[0-9]{1,9}") || Integer.parseInt(length) > BODY_BYTES_MAX) {
            throw new IOException("the body of a request is too long");
        }
        this.body = in.readNBytes(Integer.parseInt(length));
        this.method = words[0];
        this.target = words[1];
        this.out = new BufferedOutputStream(socket.getOutputStream());
    }

    /** Reads up to the first empty line. */
    private static String head(InputStream in) throws IOException {
        var head = new StringBuilder();
        for (int breaks = 0; breaks < 2; ) {
            int next = in.read();
            if (next < 0 || head.length() == HEAD_BYTES_MAX) {
                throw new IOException("the headers of a request do not end");
            }
            head.append((char) next);
            if (next != '\r') {
                breaks = next == '\n' ? breaks + 1 : 0;
            }
        }
        return head.toString();
    }

    public String method() {
        return method;
    }

    /** The path as it was sent, without the query. */
    public String path() {
        return target.split("\\?", 2)[0];
    }

    /** What follows the question mark, or an empty text. */
    public String query() {
        return target.substring(Math.min(target.length(), path().length() + 1));
    }

    /** The value of a header, or an empty text. */
    public String header(String name) {
        return headers.getOrDefault(name, "");
    }

    /** The body. Do not change it. */
    public byte[] body() {
        return body;
    }

    /** Adds a header to the response. */
    public void addHeader(String name, String value) {
        answerHeaders.append(name).append(": ").append(value).append("\r\n");
    }

    /** Sends the whole response. */
    public void answer(int status, String type, byte[] content) throws IOException {
        addHeader("Content-Length", Integer.toString(content.length));
        begin(status, type).write(content);
        out.flush();
    }

    /** Sends a text as the whole response. */
    public void answer(int status, String type, String text) throws IOException {
        answer(status, type, text.getBytes(StandardCharsets.UTF_8));
    }

    /**
     * Begins a response whose body lasts until the connection closes. The caller flushes the
     * stream.
     */
    public OutputStream begin(int status, String type) throws IOException {
        addHeader("Content-Type", type);
        addHeader("Connection", "close");
        String reason = status == 200 ? "OK" : "Refused";
        String head = "HTTP/1.1 " + status + " " + reason + "\r\n" + answerHeaders + "\r\n";
        out.write(head.getBytes(StandardCharsets.US_ASCII));
        return out;
    }
}
