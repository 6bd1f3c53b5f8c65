// Tables with dense row numbers. They grow by pages, so that growth never copies a large array.

const PAGE_BITS = 9;
const PAGE_ROWS = 1 << PAGE_BITS;

/** One number for each row. Rows that were never set are 0, and need no memory. */
export class Column {
  readonly #pages: (Uint32Array | Float64Array | undefined)[] = [];
  readonly #Page: Uint32ArrayConstructor | Float64ArrayConstructor;

  constructor(Page: Uint32ArrayConstructor | Float64ArrayConstructor) {
    this.#Page = Page;
  }

  get(row: number): number {
    const page = this.#pages[row >>> PAGE_BITS];
    return page === undefined ? 0 : page[row & (PAGE_ROWS - 1)]!;
  }

  set(row: number, value: number): void {
    if (value === 0 && this.get(row) === 0) return;
    const page = (this.#pages[row >>> PAGE_BITS] ??= new this.#Page(PAGE_ROWS));
    page[row & (PAGE_ROWS - 1)] = value;
  }
}

/** One optional string or object for each row. */
export class ValueColumn<Value> {
  readonly #pages: ((Value | undefined)[] | undefined)[] = [];

  get(row: number): Value | undefined {
    return this.#pages[row >>> PAGE_BITS]?.[row & (PAGE_ROWS - 1)];
  }

  set(row: number, value: Value | undefined): void {
    if (value === undefined && this.get(row) === undefined) return;
    const page = (this.#pages[row >>> PAGE_BITS] ??= new Array(PAGE_ROWS));
    page[row & (PAGE_ROWS - 1)] = value;
  }
}

/** Allocates row numbers, and reuses freed ones. They start at 1, so that 0 can mean "none". */
export class RowNumbers {
  /** The number of rows in use. */
  size = 0;
  /** All rows are below this number. */
  end = 1;
  readonly #nextFree = new Column(Uint32Array);
  #firstFree = 0;

  allocate(): number {
    this.size++;
    const row = this.#firstFree;
    if (row === 0) return this.end++;
    this.#firstFree = this.#nextFree.get(row);
    return row;
  }

  free(row: number): void {
    this.size--;
    this.#nextFree.set(row, this.#firstFree);
    this.#firstFree = row;
  }
}
