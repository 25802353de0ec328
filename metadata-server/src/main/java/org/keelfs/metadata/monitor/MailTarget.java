package org.keelfs.metadata.monitor;

import jakarta.mail.Message;
import jakarta.mail.MessagingException;
import jakarta.mail.Session;
import jakarta.mail.Transport;
import jakarta.mail.internet.AddressException;
import jakarta.mail.internet.InternetAddress;
import jakarta.mail.internet.MimeMessage;
import java.io.IOException;
import java.net.URI;
import java.net.URISyntaxException;
import java.time.Instant;
import java.util.Objects;
import java.util.Properties;
import org.eclipse.angus.mail.smtp.SMTPAddressFailedException;
import org.eclipse.angus.mail.util.MailConnectException;
import org.keelfs.schema.MonitorTables.Alert;

/**
 * Sends alerts by SMTP. sendmail(8) needs privileges and a writable spool, which the server's
 * systemd unit denies. Thread-safe.
 */
public final class MailTarget implements AlertTarget {
    private static final int SMTP_PORT = 25;
    private static final int PORT_MAX = 65_535;

    private final InternetAddress[] recipients;
    private final Properties properties = new Properties();

    /**
     * @param addresses the recipients, separated by commas
     * @param server HOST or HOST:PORT
     * @throws IllegalArgumentException if either is malformed
     */
    public MailTarget(String addresses, String server) {
        recipients = recipients(addresses);
        URI uri = endpoint(server);
        properties.setProperty("mail.smtp.host", uri.getHost());
        properties.setProperty(
                "mail.smtp.port", Integer.toString(uri.getPort() < 0 ? SMTP_PORT : uri.getPort()));
        properties.setProperty("mail.user", "keelfs");
        // One mistyped recipient must not keep the alert from the others.
        properties.setProperty("mail.smtp.sendpartial", "true");
        properties.setProperty("mail.smtp.connectiontimeout", Long.toString(TIMEOUT.toMillis()));
        properties.setProperty("mail.smtp.timeout", Long.toString(TIMEOUT.toMillis()));
    }

    private static InternetAddress[] recipients(String addresses) {
        try {
            InternetAddress[] parsed = InternetAddress.parse(addresses);
            if (parsed.length == 0) {
                throw new AddressException("it has no address");
            }
            return parsed;
        } catch (AddressException e) {
            throw new IllegalArgumentException(
                    "alert-mail is not a list of mail addresses: " + e.getMessage(), e);
        }
    }

    private static URI endpoint(String server) {
        String refusal = "alert-smtp is not HOST or HOST:PORT";
        try {
            URI uri = new URI("smtp://" + server).parseServerAuthority();
            if (!server.equals(uri.getRawAuthority())
                    || uri.getUserInfo() != null
                    || uri.getPort() > PORT_MAX) {
                throw new IllegalArgumentException(refusal);
            }
            return uri;
        } catch (URISyntaxException e) {
            throw new IllegalArgumentException(refusal, e);
        }
    }

    private static String describe(MessagingException failure) {
        Exception cause = failure.getNextException();
        if (cause instanceof SMTPAddressFailedException refused) {
            return refused.getAddress() + " is refused: " + refused.getMessage();
        }
        if (failure instanceof MailConnectException) {
            return "cannot connect to alert-smtp: " + (cause == null ? "" : cause.getMessage());
        }
        return failure.getMessage() + (cause == null ? "" : ": " + cause.getMessage());
    }

    @Override
    public String setting() {
        return "alert-mail";
    }

    @Override
    public void send(String cluster, Alert alert) throws IOException {
        var session = Session.getInstance(properties);
        var mail = new MimeMessage(session);
        try {
            // There is no local address on a host that cannot resolve its own name.
            mail.setFrom(
                    Objects.requireNonNullElse(
                            InternetAddress.getLocalAddress(session), recipients[0]));
            mail.setRecipients(Message.RecipientType.TO, recipients);
            mail.setSubject(AlertSender.heading(cluster, alert), "UTF-8");
            mail.setText(
                    alert.text() + "\nsince " + Instant.ofEpochMilli(alert.sinceMs()) + "\n",
                    "UTF-8");
            Transport.send(mail);
        } catch (MessagingException e) {
            throw new IOException(describe(e), e);
        }
    }
}
