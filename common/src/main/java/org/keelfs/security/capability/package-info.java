/**
 * Signs and verifies capabilities. A capability is the metadata server's signed permission to use a
 * chunk at a storage node, and sector operations carry one. The server signs with {@link
 * CapabilitySigner} and the node checks with {@link CapabilityVerifier}, both using per-node keys
 * that {@link CapabilityKeys} derives.
 */
@NullMarked
package org.keelfs.security.capability;

import org.jspecify.annotations.NullMarked;
