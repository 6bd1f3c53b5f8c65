// Decides which members get a link to their console.

import type { MemberDescription } from "../../cluster/report/view.ts";

type Linked = Pick<MemberDescription, "index" | "consoleUrl">;

/** Returns the console URL of another member. The member supplies it, so only http(s) is accepted. */
export function consoleUrlOf(
  { index, consoleUrl = "" }: Linked,
  { self, members }: { readonly self: number; readonly members: readonly Linked[] },
): string | undefined {
  const own = members.find((member) => member.index === self)?.consoleUrl;
  return index !== self && consoleUrl !== own && /^https?:\/\//.test(consoleUrl)
    ? consoleUrl
    : undefined;
}
