// Numbers and times for people.
export type Value = string | number | null | undefined;
export type Format = (value: Value) => string;

const digits = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const numeric = (show: (n: number) => string): Format => (value) =>
  value === "" || value == null ? "–" : show(Number(value));

function scaled(units: [number, string][]): Format {
  return numeric((n) => {
    const [size, name] = units.find(([unit]) => Math.abs(n) >= unit) ?? units[units.length - 1];
    return n === 0 ? "0" : `${digits.format(n / size)} ${name}`;
  });
}

export const count = numeric((n) => (Math.abs(n) < 100 ? digits : whole).format(Math.round(n * 1000) / 1000));
export const percent = numeric((n) => `${digits.format(Math.round(n * 1000) / 10)}%`);
export const bytes = scaled([[2 ** 40, "TiB"], [2 ** 30, "GiB"], [2 ** 20, "MiB"], [2 ** 10, "KiB"], [1, "B"]]);
export const seconds = scaled([[86400, "d"], [3600, "h"], [60, "min"], [1, "s"], [1e-3, "ms"], [1e-6, "µs"]]);
export const millis = numeric((n) => seconds(n / 1000));

/** Of a timestamptz in UTC. */
export const unixTime = (text: string): number => Date.parse(text.replace(" ", "T").replace(/\+00$/, "Z")) / 1000;

export const time: Format = (value) => {
  if (!value) return "–";
  const date = new Date(1000 * (Number(value) || unixTime(String(value))));
  const isToday = date.toDateString() === new Date().toDateString();
  return date.toLocaleString("en-GB", { dateStyle: isToday ? undefined : "medium", timeStyle: "medium" });
};
