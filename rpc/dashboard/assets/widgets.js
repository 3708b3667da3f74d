// Formatting, and the elements that the views share. Responses are protobuf JSON: 64-bit integers are strings, and
// fields with a default value are missing.
import { h, svg } from './dom.js';

// As in blixardctl: exact for vCPUs, and to about one MiB for memory.
const EXACT = new Intl.NumberFormat('en-US', { maximumFractionDigits: 3 });
export const number = (value = 0) => EXACT.format(value);
export const milli = (value = 0) => number(value / 1000);
export const gib = (value = 0) => `${number(value)} GiB`;
export const mib = (value = 0) => gib(value / 1024);

// For measurements, which are not compared with a quota or a capacity.
export const rounded = (value) => number(Math.abs(value) < 1 ? value : Math.round(value * 10) / 10);
export const millis = (microseconds) => `${rounded(microseconds / 1000)} ms`;

// Only all of `whole` is 100.
export const percent = (part, whole) => (part > whole ? Math.ceil : Math.floor)((100 * part) / whole);

export function bytes(value = 0) {
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  const power = Math.min(Math.floor(Math.log2(Math.max(1, Math.abs(value))) / 10), units.length - 1);
  return `${rounded(value / 1024 ** power)} ${units[power]}`;
}

export function duration(seconds = 0) {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${Math.round(seconds / 3600)} h`;
}

// Parameters that are undefined are left out.
export function encode(parameters) {
  const text = String(new URLSearchParams(Object.entries(parameters).filter(([, value]) => value !== undefined)));
  return text && `?${text}`;
}

export const href = (view, parameters = {}) => `#/${view}${encode(parameters)}`;
export const link = (text, view, parameters) => h('a', { href: href(view, parameters) }, text);
export const nodeLink = (name) => name && link(name, 'node', { name });
export const vmLink = (text, { tenant, name, id }) => link(text, 'vm', { tenant, name, id });

// Returns `text` with links on the first mention of `vm` and of each of `nodes`.
export function linked(text, nodes, vm = {}) {
  const unlinked = new Set(nodes);
  let vmNames = vm.name ? [vm.name, `${vm.tenant ?? 'default'}/${vm.name}`] : [];
  return text.split(/([\w./-]+)/).map((word) => {
    if (!vmNames.includes(word)) return unlinked.delete(word) ? nodeLink(word) : word;
    vmNames = [];
    return vmLink(word, vm);
  });
}

export const section = (title, ...content) => h('section', {}, h('h2', {}, title), content);
export const columns = (...sections) => h('div', { class: 'columns' }, sections);
export const note = (...text) => h('p', { class: 'muted' }, text);
export const prose = (...text) => h('div', { class: 'prose' }, text);
export const lines = (texts = []) => texts.map((text) => h('div', {}, text));

// Entries with an empty value are left out.
export function facts(entries, style = 'facts') {
  const shown = Object.entries(entries).filter(([, value]) => value && value.length !== 0);
  const pairs = shown.map(([name, value]) => [h('dt', {}, name), h('dd', {}, value)]);
  return h('dl', { class: style }, style === 'facts' ? pairs : pairs.map((pair) => h('div', {}, pair)));
}

// A link that sorts by `key`, or reverses that order. Amounts start with the largest.
function sortHeading(heading, key, route) {
  const { sort } = route.parameters;
  const first = key === 'name' || key === 'node' ? key : `-${key}`;
  const order = { [key]: 'ascending', [`-${key}`]: 'descending' }[sort];
  const next = order ? (sort === key ? `-${key}` : key) : first;
  return h('th', { scope: 'col', 'aria-sort': order },
    link(heading, route.view, { ...route.parameters, sort: next, rows: undefined }));
}

// `cells` maps each heading to a function of the row, and `sorting.keys` some of them to a sort key.
export function table(rows = [], empty, cells, sorting = { keys: {} }) {
  if (rows.length === 0) return note(empty);
  const headings = Object.keys(cells).map((heading) => (sorting.keys[heading] ?
    sortHeading(heading, sorting.keys[heading], sorting.route) : h('th', { scope: 'col' }, heading)));
  const body = rows.map((row) =>
    h('tr', {}, Object.entries(cells).map(([heading, cell]) => h('td', { 'data-heading': heading }, cell(row)))));
  return h('div', { class: 'scroll' }, h('table', {}, h('thead', {}, h('tr', {}, headings)), h('tbody', {}, body)));
}

// One page of a listing, whose position is the route's parameter `name`. Its links never change places.
export function listing(route, name, response, content) {
  const { previousPage, nextPage, totalRows, rowsBefore = 0, rowsOnPage } = response;
  const to = (text, exists, page) =>
    h('a', { href: exists && href(route.view, { ...route.parameters, [name]: page }) }, text);
  const row = (offset) => number(Number(rowsBefore) + Number(offset));
  const range = rowsOnPage ? `${row(1)}–${row(rowsOnPage)}` : 0;
  return h('div', { class: 'listing' }, (previousPage || nextPage) && h('p', { class: 'pager' },
    to('First', previousPage), to('Previous', previousPage, previousPage), to('Next', nextPage, nextPage),
    h('span', {}, `${range} of ${number(totalRows)}`)), content);
}

export const field = (label, name, value, placeholder) => h('label', {}, label,
  h('input', { name, value: value ?? '', placeholder, autocomplete: 'off', autocapitalize: 'off' }));

// Submitting it clears the route's parameters in `resets`.
export const form = (resets, button, ...fields) =>
  h('form', { class: 'filters', 'data-resets': resets }, fields, h('button', {}, button));

export function bar(used = 0, limit = 0, format = number) {
  const text = `${format(used)} of ${format(limit)}`;
  const style = Number(used) > Number(limit) && 'bad';
  return [h('span', { class: style }, text),
    h('progress', { value: used, max: Number(limit) || 1, class: style, 'aria-label': text })];
}

// A line chart of `field` over the samples' age. A sample without the field leaves a gap.
export function chart(samples, field, format) {
  const top = Math.max(0, ...samples.map((sample) => sample[field] ?? 0));
  const span = Math.max(30, samples[0]?.ageSeconds ?? 0);
  const path = samples.map((sample, index) => {
    if (sample[field] === undefined) return '';
    const point = `${100 - (100 * (sample.ageSeconds ?? 0)) / span} ${98 - (96 * sample[field]) / (top || 1)}`;
    return samples[index - 1]?.[field] === undefined ? `M${point}h0` : `L${point}`;
  });
  const caption = `Last ${duration(span)}, peak ${format(top)}`;
  const attributes = { viewBox: '0 0 100 100', preserveAspectRatio: 'none', role: 'img', 'aria-label': caption };
  return [svg('svg', attributes, svg('path', { d: path.join('') })), note(caption)];
}
