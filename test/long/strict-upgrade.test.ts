// Upgrades strict databases from the previous release. Runs alone, because it chooses the leader.
import { breadth } from "../breadth.ts";
import { testStrictUpgrade } from "./package/strict-upgrade.ts";

// The run with a postponed switch covers the same steps, and the switch.
if (breadth(false, true)) testStrictUpgrade();
testStrictUpgrade({ postpones: true });
