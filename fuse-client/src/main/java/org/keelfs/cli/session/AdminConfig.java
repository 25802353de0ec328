package org.keelfs.cli.session;

import java.nio.file.Path;
import org.keelfs.config.Setting;

/**
 * The address of the metadata server and the certificate of an administrator.
 *
 * @param metadataHost host of the metadata server
 * @param metadataPort port of the metadata server
 * @param ca certificate of the cluster's CA
 * @param cert certificate with the role ADMIN
 * @param key private key of that certificate
 */
public record AdminConfig(
        @Setting(doc = "Host of the metadata server.", value = "127.0.0.1") String metadataHost,
        @Setting(doc = "Port of the metadata server.", min = 1, max = 65_535) int metadataPort,
        @Setting(doc = "Certificate of the cluster's CA, PEM.") Path ca,
        @Setting(doc = "Certificate of the administrator, PEM.") Path cert,
        @Setting(doc = "Key of that certificate, PEM.") Path key) {}
