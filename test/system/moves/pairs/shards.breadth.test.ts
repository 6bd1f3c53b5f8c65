import { testPairsFrom } from "../table.ts";

testPairsFrom("shards");
