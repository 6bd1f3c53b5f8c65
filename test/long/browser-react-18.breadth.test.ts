// useRead() with the oldest React that it supports.
import { requirePackages } from "../system/helpers/programs.ts";
import { checkReact } from "./package/react-checks.ts";

checkReact(18, (context) => requirePackages(context, "react-18-full"));
