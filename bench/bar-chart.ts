// Draws groups of horizontal bars as an SVG image, two groups side by side.

export interface Bar {
  /** Must need no escaping in XML, like all other texts of the chart. */
  readonly name: string;
  readonly value: number;
  /** The value as it is printed after the bar. */
  readonly label: string;
  /** Highlights the bar. */
  readonly isOurs: boolean;
}

/** All groups have the same bar names. The groups of one row share a scale. */
export interface BarGroup {
  readonly title: string;
  readonly bars: readonly Bar[];
}

// Sizes in pixels.
const NAME_WIDTH = 200;
const GROUP_WIDTH = 290;
const LONGEST_BAR = 230;
const LINE = 22;

export function barChart(title: string, groups: readonly BarGroup[]): string {
  const rowHeight = (groups[0]!.bars.length + 2) * LINE;
  const width = NAME_WIDTH + 2 * GROUP_WIDTH;
  const height = LINE + Math.ceil(groups.length / 2) * rowHeight;
  const shapes = groups.flatMap((group, index) => {
    const [row, column] = [index >> 1, index & 1];
    const values = groups.slice(row * 2, row * 2 + 2).flatMap(({ bars }) => bars);
    const scale = LONGEST_BAR / Math.max(...values.map(({ value }) => value));
    const x = NAME_WIDTH + column * GROUP_WIDTH;
    const top = LINE * 2.5 + row * rowHeight;
    const bars = group.bars.flatMap(({ name, value, label, isOurs }, line) => {
      const y = top + (line + 1) * LINE;
      const length = Math.round(value * scale);
      const fill = isOurs ? "#0969da" : "#8c959f";
      return [
        ...(column === 0 ? [`<text x="${x - 10}" y="${y}" text-anchor="end">${name}</text>`] : []),
        `<rect x="${x}" y="${y - 13}" width="${length}" height="17" fill="${fill}"/>`,
        `<text x="${x + length + 6}" y="${y}">${label}</text>`,
      ];
    });
    return [`<text x="${x}" y="${top}" font-weight="bold">${group.title}</text>`, ...bars];
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" width="${width}" height="${height}" role="img" font-family="sans-serif" font-size="13" fill="#1f2328">
<title>${title}</title>
<rect width="100%" height="100%" fill="#fff"/>
<text x="12" y="${LINE + 2}" font-size="16" font-weight="bold">${title}</text>
${shapes.join("\n")}
</svg>
`;
}
