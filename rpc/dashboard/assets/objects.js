// The views of one node and of one VM. The replica words their facts, as `node get` and `vm get` do.
import { h } from './dom.js';
import {
  bar, columns, facts, gib, lines, link, linked, listing, mib, milli, note, prose, section, table, vmLink,
} from './widgets.js';

export function vmState({ object: { status: { observed, guest, nodeState } = {} }, state = 'running' }) {
  const isBad = observed === 'VM_STATE_FAILED' || guest?.pause === 'IO_ERROR' || guest?.departure || nodeState;
  return h('span', { class: isBad && 'badge bad' }, state);
}

export function nodeState({ object: { status, traits: { cordoned } = {} }, state }) {
  const isReady = (status.state ?? 'READY') === 'READY';
  return h('span', { class: isReady ? (cordoned || status.inMaintenance) && 'badge' : 'badge bad' },
    state, cordoned && ', cordoned');
}

export const cpuBar = ({ object: { used, allocatable } }) => bar(used?.vcpuMilli, allocatable?.vcpuMilli, milli);
export const memoryBar = ({ object: { used, allocatable } }) => bar(used?.memoryMib, allocatable?.memoryMib, mib);

export const VM_CELLS = {
  VM: ({ name, object }) => vmLink(name, object),
  vCPUs: ({ object }) => milli(object.resources.vcpuMilli),
  Memory: ({ object }) => mib(object.resources.memoryMib),
};

// Only the leader sends loads.
const hasLoad = (rows) => rows?.some(({ load }) => load);
const loadBar = (used, limit, format) => (used === undefined ? 'unknown' : bar(used, limit, format));
export const nodeLoadCells = (rows) => hasLoad(rows) && {
  'CPU demand': ({ load }) => loadBar(load?.load?.cpuMilli, load?.physical?.vcpuMilli, milli),
  'Memory use': ({ load }) => loadBar(load?.load?.memoryMib, load?.physical?.memoryMib, mib),
};
export const vmLoadCells = (rows) => hasLoad(rows) && {
  'CPU demand': ({ load, object }) => loadBar(load.cpuMilli, object.resources.vcpuMilli, milli),
  'Memory use': ({ load, object }) => loadBar(load.memoryMib, object.resources.memoryMib, mib),
};
const loadSection = (cells, row, more) => cells && section('Measured load',
  facts({ ...Object.fromEntries(Object.entries(cells).map(([name, cell]) => [name, cell(row)])), ...more }));

export const eventsSection = ({ events }) => section('Latest events', table(events, 'No event is recorded.', {
  Time: ({ object }) => new Date(Number(object.unixMs)).toISOString().replace(/\.\d+/, ''),
  Subject: ({ subject, object: { vm, tenant, vmId, node } }) =>
    linked(subject, vm ? [] : [node], { name: vm, tenant, id: vmId }),
  Event: ({ text, object }) => prose(linked(text, [object.node, object.target])),
}));

// `formats` maps the names of some fields to a function of a value.
const details = (fields, formats) => section('Details', facts(Object.fromEntries(
  fields.map(({ name, values }) => [name, lines(values.map(formats[name] ?? String))]))));

const missing = (title, why, events) => [h('h1', {}, title), note(why), eventsSection({ events })];

function nodeAllocation(row) {
  const { others = [], traits, used, allocatable, gpus = [] } = row.object;
  return facts({
    vCPUs: cpuBar(row),
    Memory: memoryBar(row),
    Disk: traits?.diskUnknown ? `${gib(used?.diskGib)} of an unknown size` :
      bar(used?.diskGib, allocatable.diskGib, gib),
    ...Object.fromEntries(gpus.map((gpu, index) =>
      [`GPU ${index}`, gpu.failed ? h('span', { class: 'bad' }, 'failed') : bar(gpu.usedMilli, 1000, milli)])),
    ...Object.fromEntries(others.map((each) => [`Resource ${each.name}`, bar(each.used, each.allocatable)])),
  });
}

export async function nodeView(query, route) {
  const { name, page } = route.parameters;
  const [response, { events }] = await Promise.all([query('node', { name, page }), query('events', { node: name })]);
  const [node] = response.nodes ?? [];
  if (!node) return missing(`Node ${name}`, 'This node does not exist.', events);
  return [
    h('h1', {}, `Node ${name}`),
    columns(details(response.fields, { state: () => nodeState(node), operations: (ids) => link(ids, 'activity') }),
      h('div', {}, section('Allocated', nodeAllocation(node)),
        loadSection(nodeLoadCells([node]), node, { 'VMs without a sample': node.load?.load?.unmeasuredVms }))),
    section('VMs', listing(route, 'page', response, table(response.vms, 'The node is empty.', {
      VM: VM_CELLS.VM,
      State: vmState,
      ...VM_CELLS,
      ...vmLoadCells(response.vms),
      Cells: ({ object }) => object.cells?.join(', '), GPUs: ({ object }) => object.gpus?.join(', '),
    }))),
    eventsSection({ events }),
  ];
}

// A name can be reused, so the link of an event also has the VM's `id`.
export async function vmView(query, { parameters: { tenant, name, id } }) {
  const [{ vms: [vm] = [], fields }, { events = [] }] =
    await Promise.all([query('vm', { tenant, name }), query('events', { tenant, vm: name })]);
  const eventsOf = (vmId) => events.filter(({ object }) => object.vmId === vmId);
  if (!vm || (id && id !== vm.object.vmId)) {
    const why = vm ? ['This VM no longer exists. A newer one is named ', VM_CELLS.VM(vm), '.'] :
      'This VM does not exist.';
    return missing(`VM ${tenant ? `${tenant}/` : ''}${name}`, why, id ? eventsOf(id) : events);
  }
  return [
    h('h1', {}, `VM ${vm.name}`),
    columns(details(fields, {
      tenant: (text) => link(text, 'search', { tenant: text }),
      node: (text) => linked(text, [vm.object.nodeName]),
      state: () => vmState(vm),
      operation: (text) => link(text, 'activity'),
    }), loadSection(vmLoadCells([vm]), vm)),
    eventsSection({ events: eventsOf(vm.object.vmId) }),
  ];
}
