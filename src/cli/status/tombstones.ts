// Formats the section of `ringlet status` about tombstones.

import { age } from "../../base/ages.ts";
import { shellWord } from "../../base/shell-word.ts";
import type { MemberDescription, RingDescription } from "../../cluster/report/view.ts";
import { wrap } from "../output/wrap.ts";

/** Shows how many tombstones the node holds, why they are not freed, and how to free them. */
export function tombstonesText(ring: RingDescription): string {
  if (ring.tombstones === undefined) return "";
  const { keys, elements, overdueMs, waitingFor, fullInMs } = ring.tombstones;
  const awaited = ring.members.filter(({ index }) => waitingFor.includes(index));
  const whom = awaited.map(({ address }) => address).join(", ");
  const sentences = [
    `Tombstones of deleted keys: ${keys}. Tombstones of removed elements: ${elements}.`,
    overdueMs > 0 && `Freeing them is overdue by ${age(overdueMs)}.`,
    whom !== "" && `They are retained until these members are back or have been removed: ${whom}.`,
    fullInMs !== undefined && estimateText(fullInMs),
    awaited.some(isDown) && removalText(ring),
  ];
  return `\n${wrap(sentences.filter(Boolean).join(" "))}\n`;
}

const isDown = ({ state }: MemberDescription): boolean => state === "down";

const estimateText = (fullInMs: number): string =>
  fullInMs < 1000
    ? "This member has reached its memory limit. A cache with an allkeys policy then also drops tombstones, so deleted data can reappear."
    : `At the current rate, this member's memory will be full in about ${age(fullInMs)}.`;

function removalText({ members, self, autopilot, change }: RingDescription): string {
  // The autopilot replaces members by itself, and only one change can run at a time.
  if (autopilot !== undefined || change !== undefined) return "";
  const down = members.filter(isDown);
  const { clientAddress } = members.find(({ index }) => index === self) ?? {};
  const node = clientAddress === undefined ? "" : ` --node ${shellWord(clientAddress)}`;
  const names = shellWord(down.map(({ address }) => address).join());
  if (down.length > 1) {
    return `If they are lost for good, plan their removal: \`ringlet recover --lost ${names}${node}\``;
  }
  const flags = lossFlags(down[0]!, members);
  return `If the member that is down is lost for good, remove it: \`ringlet member remove ${names}${flags}${node}\``;
}

/** Returns the flags without which the removal of the only member that is down would be refused. */
function lossFlags(lost: MemberDescription, members: readonly MemberDescription[]): string {
  const { datacenter, rack, address } = lost;
  const others = members.filter((one) => one !== lost && one.datacenter === datacenter);
  const racks = new Set(others.map((one) => one.rack));
  const copy = racks.size === 0 ? datacenter : `${datacenter}/${rack}`;
  const loseCopy = racks.has(rack) ? "" : ` --lose-copy ${shellWord(copy)}`;
  const hasMajority = [...racks].filter((other) => other !== rack).length > 1;
  return hasMajority ? loseCopy : `${loseCopy} --lose-writes ${shellWord(address)}`;
}
