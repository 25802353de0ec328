/**
 * Admits hosts and users to the cluster, and manages their certificates.
 *
 * <p>An administrator creates an invitation through {@link CertificateService}, which also renews
 * and revokes certificates. A host that has no certificate yet connects to the {@link JoinPort},
 * where {@link JoinService} exchanges the invitation for certificates; {@link LoginService} issues
 * certificates to users who prove their password. {@link IssuedCertificates} records the issued
 * certificates in the database.
 */
@NullMarked
package org.keelfs.metadata.join;

import org.jspecify.annotations.NullMarked;
