package org.keelfs.metadata.monitor;

import jakarta.mail.MessagingException;
import jakarta.mail.Session;
import jakarta.mail.internet.MimeMessage;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.util.List;
import java.util.Properties;
import java.util.concurrent.CopyOnWriteArrayList;
import org.keelfs.base.Endpoints;
import org.subethamail.smtp.RejectException;
import org.subethamail.smtp.server.SMTPServer;

/** An SMTP server on a free port of the loopback interface. */
public final class Mailbox implements AutoCloseable {
    private final List<String> mails = new CopyOnWriteArrayList<>();
    private final SMTPServer server =
            SMTPServer.port(0)
                    .bindAddress(InetAddress.getLoopbackAddress())
                    .hostName("localhost")
                    .messageHandler((_, _, to, data) -> take(to, data))
                    .build();

    public Mailbox() {
        server.start();
    }

    private void take(String to, byte[] data) throws RejectException {
        if (to.startsWith("nobody@")) {
            throw new RejectException(550, "no such user");
        }
        try {
            var session = Session.getInstance(new Properties());
            var mail = new MimeMessage(session, new ByteArrayInputStream(data));
            mails.add(to + "|" + mail.getSubject() + "|" + mail.getContent());
        } catch (MessagingException | IOException e) {
            throw new RejectException(e.toString());
        }
    }

    /** The value for the setting alert-smtp. */
    public String address() {
        return Endpoints.of(
                InetAddress.getLoopbackAddress().getHostAddress(), server.getPortAllocated());
    }

    /** Each mail as RECIPIENT|SUBJECT|TEXT. Those to the user "nobody" are refused. */
    public List<String> mails() {
        return mails;
    }

    @Override
    public void close() {
        server.stop();
    }
}
