// Upgrades strict databases from older releases. Runs alone, because it chooses the leader.
import { testStrictUpgrade } from "./package/strict-upgrade.ts";

testStrictUpgrade("31ed7bd0");
testStrictUpgrade("31ed7bd0", { postpones: true });
testStrictUpgrade("9d506c69");
testStrictUpgrade("fb668d00");
testStrictUpgrade("14b285cd");
testStrictUpgrade("d12fcb36");
testStrictUpgrade("b8d9a48f");
testStrictUpgrade("1eb10f76");
