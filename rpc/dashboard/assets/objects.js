// The views of one node and of one VM.
import { h } from './dom.js';
import {
  bar, columns, enumText, facts, gib, lines, link, mib, milli, nodeLink, number, pager, prose, section, table, vmLink,
} from './widgets.js';

const PAUSES = { PAUSED: 'paused', IO_ERROR: 'paused by an I/O error', SUSPENDED: 'suspended' };

export function vmState({ status: { observed = 'VM_STATE_RUNNING', guest } = {} }) {
  const isBad = observed === 'VM_STATE_FAILED' || guest?.pause === 'IO_ERROR';
  return h('span', { class: isBad && 'badge bad' }, PAUSES[guest?.pause] ?? enumText(observed));
}

export function nodeState({ status: { state = 'READY', inMaintenance } = {}, traits: { cordoned } = {} }) {
  const style = state === 'READY' ? (cordoned || inMaintenance) && 'badge' : 'badge bad';
  return h('span', { class: style },
    enumText(state) + (cordoned ? ', cordoned' : '') + (inMaintenance ? ', in maintenance' : ''));
}

const labels = (map = {}) => lines(Object.entries(map).map(([key, value]) => `${key}=${value}`).sort());
export const cpuBar = ({ used, allocatable }) => bar(used?.vcpuMilli, allocatable?.vcpuMilli, milli);
export const memoryBar = ({ used, allocatable }) => bar(used?.memoryMib, allocatable?.memoryMib, mib);

export function selector({ key, op = 'IN', values = [] }) {
  return `${key} ${enumText(op)}${values.length ? ` (${values.join(', ')})` : ''}`;
}

export const VM_CELLS = {
  VM: (vm) => vmLink(vm.name, vm.tenant),
  Tenant: (vm) => vm.tenant ?? 'default',
  vCPUs: (vm) => milli(vm.resources.vcpuMilli),
  Memory: (vm) => mib(vm.resources.memoryMib),
};

// Only the leader sends `loads`, which are parallel to the rows.
const loadBar = (used, limit, format) => (used === undefined ? 'unknown' : bar(used, limit, format));
export const nodeLoadCells = (loads) => loads && {
  'CPU demand': (node, i) => loadBar(loads[i].load?.cpuMilli, loads[i].physical?.vcpuMilli, milli),
  'Memory use': (node, i) => loadBar(loads[i].load?.memoryMib, loads[i].physical?.memoryMib, mib),
};
export const vmLoadCells = (loads) => loads && {
  'CPU demand': (vm, i) => loadBar(loads[i].cpuMilli, vm.resources.vcpuMilli, milli),
  'Memory use': (vm, i) => loadBar(loads[i].memoryMib, vm.resources.memoryMib, mib),
};
const loadSection = (cells, row, more) => cells && section('Measured load',
  facts({ ...Object.fromEntries(Object.entries(cells).map(([name, cell]) => [name, cell(row, 0)])), ...more }));

export const eventsSection = ({ events }) => section('Latest events', table(events, 'No event is recorded.', {
  Time: ({ unixMs }) => new Date(Number(unixMs)).toLocaleString(),
  VM: ({ vm, tenant }) => vmLink(vm, tenant),
  Event: ({ kind }) => enumText(kind),
  Node: ({ node, target }) => [nodeLink(node), target && [' → ', nodeLink(target)]],
  Cause: ({ cause, operation }) => enumText(cause) + (operation ? `, operation ${operation}` : ''),
  Message: ({ message }) => prose(message),
}));

function nodeFacts(node) {
  const { traits = {}, status = {} } = node;
  const taints = (traits.taints ?? []).map(({ key, value, onlyIfNeedBe }) =>
    `${key}${value ? `=${value}` : ''}:${onlyIfNeedBe ? 'PreferNoSchedule' : 'NoSchedule'}`);
  return facts({
    ID: node.nodeId,
    State: nodeState(node),
    Problem: status.host?.problem,
    'Low space': status.host?.lowSpace,
    'Fence error': status.fenceError,
    Fencing: status.fencingPaused && 'paused',
    'Managed by': status.incarnation ? `an agent (incarnation ${status.incarnation})` : 'its owner',
    Hardware: `${milli(node.capacity.vcpuMilli)} vCPUs, ${mib(node.capacity.memoryMib)}`,
    Labels: labels(traits.labels),
    Taints: lines(taints),
    'Reserved for': traits.tenants?.join(', '),
    Holds: status.holds,
    'Unknown VM IDs': status.unknownVms?.join(', '),
    Operations: status.operations && link(status.operations.join(', '), 'activity'),
  });
}

function nodeAllocation(node) {
  const others = (node.others ?? []).map((each) => [each.name, bar(each.used, each.allocatable)]);
  return facts({
    vCPUs: cpuBar(node),
    Memory: memoryBar(node),
    Disk: node.traits?.diskUnknown ? `${gib(node.used?.diskGib)} of an unknown size` :
      bar(node.used?.diskGib, node.allocatable.diskGib, gib),
    ...Object.fromEntries(others.map(([name, value]) => [`Resource ${name}`, value])),
  });
}

export async function nodeView(query, route) {
  const response = await query('node', { name: route.parameters.name, page: route.parameters.page });
  const [node] = response.nodes;
  return [
    h('h1', {}, `Node ${node.name}`),
    columns(section('Details', nodeFacts(node)), section('Allocated', nodeAllocation(node)),
      loadSection(nodeLoadCells(response.nodeLoads), node,
        { 'VMs without a sample': response.nodeLoads?.[0].load?.unmeasuredVms })),
    columns(
      section('NUMA cells', table(node.cells, 'The node has a single cell.',
        { Cell: (cell, index) => index, 'Pinned vCPUs': cpuBar, 'Pinned memory': memoryBar })),
      section('GPUs', table(node.gpus, 'The node has no GPUs.', {
        GPU: (gpu, index) => index,
        Model: (gpu) => [gpu.model, gpu.failed && h('span', { class: 'bad' }, ' failed')],
        Allocated: (gpu) => bar(gpu.usedMilli, 1000, milli),
      }))),
    section(`VMs (${number(node.vms)})`, table(response.vms, 'The node is empty.', {
      VM: VM_CELLS.VM,
      State: vmState,
      ...VM_CELLS,
      ...vmLoadCells(response.vmLoads),
      Cells: (vm) => vm.cells?.join(', '), GPUs: (vm) => vm.gpus?.join(', '),
    }), pager(route, 'page', response)),
    eventsSection(await query('events', { node: node.name })),
  ];
}

function vmStatus(vm) {
  const { status = {} } = vm;
  const { options = {} } = status;
  return facts({
    ID: vm.vmId,
    Tenant: link(vm.tenant ?? 'default', 'search', { tenant: vm.tenant ?? 'default' }),
    State: vmState(vm),
    Desired: status.desired && enumText(status.desired),
    Message: status.message,
    Node: nodeLink(vm.nodeName),
    'Migrating to': nodeLink(status.target),
    'NUMA cells': vm.cells?.join(', '),
    GPUs: vm.gpus?.join(', '),
    Failures: status.failures,
    Priority: options.priority,
    Options: ['preemptible', 'pinned', 'protected', 'restartWithoutFence']
      .filter((option) => options[option]).join(', '),
    Template: options.templateName,
    'MAC address': status.guest?.macAddress,
    'IP addresses': status.guest?.ipAddresses?.join(', '),
    Console: status.guest?.console,
    'Boot log': status.guest?.bootLog,
  });
}

function vmSpec({ resources, needs = {}, labels: vmLabels }) {
  const { gpus } = needs;
  return facts({
    vCPUs: milli(resources.vcpuMilli),
    Memory: mib(resources.memoryMib),
    Disk: resources.diskGib && gib(resources.diskGib),
    'NUMA cells': needs.cells,
    GPUs: gpus?.count && `${gpus.shareMilli ? milli(gpus.shareMilli) : gpus.count} ${gpus.models?.join(' or ') ?? ''}`,
    Resources: lines(needs.others?.map(({ name, amount }) => `${name}=${amount}`)),
    Policy: needs.policy,
    Groups: needs.groups?.join(', '),
    Requires: lines(needs.required?.map(selector)),
    'Requires one of': lines(needs.alternatives?.map(({ expressions = [] }) => expressions.map(selector).join(', '))),
    Prefers: lines(needs.preferred?.map(({ expression }) => selector(expression))),
    Tolerates: lines(needs.tolerations?.map(({ key = 'every taint', value }) => key + (value ? `=${value}` : ''))),
    Labels: labels(vmLabels),
  });
}

export async function vmView(query, { parameters: { tenant, name } }) {
  const { vms: [vm], vmLoads } = await query('vm', { tenant, name });
  const { events = [] } = await query('events', { tenant, vm: name });  // also those of deleted namesakes
  return [
    h('h1', {}, `VM ${vm.name}`),
    columns(section('Status', vmStatus(vm)), section('Spec', vmSpec(vm)), loadSection(vmLoadCells(vmLoads), vm)),
    eventsSection({ events: events.filter(({ vmId }) => vmId === vm.vmId) }),
  ];
}
