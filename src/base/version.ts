/** The version of this package. A test checks that it matches package.json. */
export const RINGLET_VERSION = "0.10.0";
