/**
 * The commands {@code export}, {@code import}, {@code restore}, {@code versions} and {@code batch}.
 */
@NullMarked
package org.keelfs.cli.transfer;

import org.jspecify.annotations.NullMarked;
