import { testPairsFrom } from "../table.ts";

testPairsFrom("ring of six");
