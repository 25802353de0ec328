package org.keelfs.cli.csi;

import picocli.CommandLine.Command;

/** The command {@code keelfs csi}. */
@Command(
        name = "csi",
        footer = "%nExample: keelfs csi secret --volume k8s | kubectl apply -f -",
        description = "Provides volumes to Kubernetes through the Container Storage Interface.",
        subcommands = {CsiList.class, CsiSecret.class, CsiServe.class, CsiUndelete.class})
public final class CsiCommand {}
