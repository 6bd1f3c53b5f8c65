// Upgrades strict databases from the previous release. Runs alone, because it chooses the leader.
import { breadth } from "../breadth.ts";
import { PREVIOUS } from "./package/released.ts";
import { testStrictUpgrade } from "./package/strict-upgrade.ts";

// The run with a postponed switch covers the same steps, and the switch.
if (breadth(false, true)) testStrictUpgrade(PREVIOUS.release);
testStrictUpgrade(PREVIOUS.release, { postpones: true });
