// Upgrades strict databases from the previous release. Runs alone, because it chooses the leader.
import { PREVIOUS } from "./package/released.ts";
import { testStrictUpgrade } from "./package/strict-upgrade.ts";

testStrictUpgrade(PREVIOUS.release);
testStrictUpgrade(PREVIOUS.release, { postpones: true });
