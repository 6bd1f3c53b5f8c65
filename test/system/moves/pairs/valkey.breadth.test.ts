import { testPairsFrom } from "../table.ts";

testPairsFrom("valkey");
