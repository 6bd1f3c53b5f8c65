/**
 * The text of the permissions that travels with a client's scripts.
 *
 * Release 0.9.0 would ignore a binding to databases. Bound permissions therefore travel as the third
 * element of a user without permissions, which is all that such a member reads.
 */

import type { Permissions } from "./permissions.ts";

/** The name appears in the error of a member that reads only this user. */
const ENVELOPE_START = `["(bound to databases, which needs a release after 0.9.0 on every member)",[{"commands":["-@all"],"keys":[],"channels":[]}],`;

/** Returns the text that travels with a client's scripts. `encoded` may exclude further commands. */
export const scriptPermissionsOf = (permissions: Permissions, encoded = permissions.encoded) =>
  permissions.isBound ? `${ENVELOPE_START}${encoded}]` : encoded;

/** Returns true if the permissions from scriptPermissionsOf() are limited to some databases. */
export const isBoundText = (text: string | undefined): boolean =>
  text?.startsWith(ENVELOPE_START) === true;
