// The command with which an operator gets the data back after its disks are lost.
import { timeText } from "../../../bucket/errors.ts";
import { localWord } from "../local-shell.ts";

/** Returns the command in backticks. It names a new prefix after `time`, so it can be pasted. */
export function restoreCommand(url: string, time: number): string {
  const name = `restored-${timeText(time).replace(/\D/g, "").slice(0, 14)}`;
  const hasPrefix = !/^s3:\/\/[^/?]*(\?|$)/.test(url);
  const target = url.replace(/(?=\?)|$/, `${hasPrefix ? "-" : "/"}${name}`);
  return `\`ringlet bucket restore ${localWord(url)} --to ${localWord(target)}\``;
}
