// The error for invalid settings and options.

import { RingletError } from "../errors.ts";

/**
 * Thrown for an unknown or invalid setting or option. Its code is BAD_SETTING. Nothing was changed
 * or started.
 */
export class SettingError extends RingletError {
  /** The name of the setting. Nested options have a dotted path, such as `cluster.hash`. */
  readonly setting: string;
  /** The description of the problem, without the setting's name. */
  readonly reason: string;

  constructor(setting: string, reason: string) {
    super("BAD_SETTING", `${setting}: ${reason}`);
    this.setting = setting;
    this.reason = reason;
  }
}
