// The views of the whole cluster: overview, activity, groups, tenants, pools and memory.
import { h } from './dom.js';
import { heatMap } from './heat_map.js';
import { eventsSection } from './objects.js';
import { pendingSection } from './tables.js';
import {
  bar, bytes, chart, columns, duration, facts, gib, lines, link, linked, listing, mib, milli, millis, note, number,
  percent, prose, rounded, section, table,
} from './widgets.js';

function problemItem({ summary, subjects = [], more }, prefix) {
  const items = subjects.map(({ name, view, object: { message, ...parameters } }) =>
    h('li', {}, view ? link(name, view, parameters) : name, message && `: ${message}`));
  return h('li', {}, h('span', { class: !prefix && 'bad' }, prefix, summary),
    h('ul', {}, items, more && h('li', {}, `and ${number(more)} more; see blixardctl cluster problems`)));
}

function health({ problems = [], notices = [], replicas, usage, vms, pendingVms, operations }) {
  const verdict = replicas ? h('p', { class: 'figure good' }, 'Healthy') :
    note('Waiting for the status of the replicas.');
  return section('Health', problems.length === 0 && verdict,
    h('ul', { class: 'problems' }, problems.map((each) => problemItem(each)),
      notices.map((each) => problemItem(each, 'Notice: '))),
    facts({
      Nodes: number(usage.nodes),
      VMs: number(vms),
      Pending: link(number(pendingVms), 'activity'),
      Operations: link(number(operations), 'activity'),
    }, 'counts'));
}

function capacity({ cpu, memory, gpu, cordoned, unavailable }) {
  return section('Capacity', facts({
    vCPUs: bar(cpu.used, cpu.allocatable, milli),
    Memory: bar(memory.used, memory.allocatable, mib),
    GPUs: gpu && bar(gpu.used, gpu.allocatable, milli),
  }), cordoned && note(`Cordoned nodes, included above: ${number(cordoned)}`),
  unavailable && note(`Fenced or otherwise unavailable nodes, included above: ${number(unavailable)}`));
}

function measuredLoad({ measuredCpu, measuredMemory, unmeasuredVms, nodesAboveThreshold }) {
  return measuredCpu && section('Measured load', facts({
    'CPU demand': bar(measuredCpu.used, measuredCpu.allocatable, milli),
    'Memory use': measuredMemory && bar(measuredMemory.used, measuredMemory.allocatable, mib),
    'Nodes above the threshold': number(nodesAboveThreshold),
    'VMs without a sample': unmeasuredVms && number(unmeasuredVms),
  }));
}

function trend(title, samples = [], field, format, footer) {
  const latest = samples.at(-1)?.[field];
  return section(title, h('p', { class: 'figure' }, latest === undefined ? '–' : format(latest)),
    chart(samples, field, format), footer);
}

export async function overviewView(query, route) {
  const [{ overview }, map] = await Promise.all([query('overview'), heatMap(query, route)]);
  const { samples, p50Us, p99Us } = overview;
  const replicas = table(overview.replicas, 'Not polled yet.', {
    ID: (replica) => replica.id,
    Role: ({ role }) => h('span', { class: role === 'unreachable' && 'bad' }, role),
    Term: (replica) => replica.term,
    Applied: ({ appliedIndex }) => appliedIndex && number(appliedIndex),
    Lag: ({ lagEntries }) => (lagEntries === undefined ? '–' : number(lagEntries)),
  });
  return [
    h('h1', {}, 'Overview'),
    columns(health(overview), capacity(overview.usage), measuredLoad(overview), section('Replicas', replicas)),
    columns(
      trend('Placement rate', samples, 'placementsPerSecond', (rate) => `${rounded(rate)} VMs/s`),
      trend('Mean write latency', samples, 'writeLatencyUs', millis,
        p99Us && note(`Since the leader started: p50 ${millis(p50Us)}, p99 ${millis(p99Us)}`))),
    map.element,
  ];
}

function operationName({ name, object: { kind = 'MIGRATE', subject, tenant } }) {
  if (kind === 'DRAIN' || kind === 'RECOVER') return linked(name, [subject]);
  return ['MIGRATE', 'PLACE', 'DELETE'].includes(kind) ? linked(name, [], { name: subject, tenant }) : name;
}

const OPERATION_CELLS = {
  Operation: operationName,
  Age: ({ object }) => duration(object.ageSeconds),
  State: ({ state, object: { blocked, blockedVm, blockedTenant, state: code } }) => prose(
    h('span', { class: (blocked || code === 'FAILED') && 'bad' },
      linked(state, [], { name: blockedVm, tenant: blockedTenant }))),
};

const STEP_CELLS = {
  Operation: ({ object }) => object.operation,
  Step: ({ text, object: { vm, tenant, source, target } }) =>
    prose(linked(text, [source, target], { name: vm, tenant })),
};

export async function activityView(query, route) {
  const names = ['operations', 'steps', 'pending', 'history', 'events'];
  const [operations, steps, pending, history, events] =
    await Promise.all(names.map((name) => query(name, { page: route.parameters[name] })));
  const advice = new Set(steps.steps?.flatMap((step) => step.advice ?? []));
  return [
    h('h1', {}, 'Activity'),
    section('Operations', listing(route, 'operations', operations,
      table(operations.operations, 'No operation is running.', OPERATION_CELLS))),
    section('Steps', [...advice].map((text) => note(text)),
      listing(route, 'steps', steps, table(steps.steps, 'No step is in progress.', STEP_CELLS))),
    pendingSection(route, pending),
    section('Recently finished', table(history.operations, 'No operation has finished.', OPERATION_CELLS)),
    eventsSection(events),
  ];
}

const againstQuota = (used, limit, format) => (limit === undefined ? format(used) : bar(used, limit, format));

function otherQuotas({ used: { others: used = {} }, quota: { others: limits = {} } }) {
  const valueOf = (map, name) => (Object.hasOwn(map, name) ? map[name] : undefined);
  return prose(lines(Object.keys({ ...used, ...limits }).sort().map((name) =>
    [`${name}: `, againstQuota(valueOf(used, name), valueOf(limits, name), number)])));
}

export async function tenantsView(query, route) {
  const response = await query('tenants', { page: route.parameters.page });
  const cell = (field, format) => ({ used, quota }) => againstQuota(used[field], quota[field], format);
  return [
    h('h1', {}, 'Tenants'),
    section('Use and quota', listing(route, 'page', response, table(response.tenants, 'No tenant has VMs or a quota.', {
      Tenant: ({ name }) => link(name, 'search', { tenant: name }),
      VMs: cell('vms', number),
      vCPUs: cell('vcpuMilli', milli),
      Memory: cell('memoryMib', mib),
      Disk: cell('diskGib', gib),
      GPUs: cell('gpuMilli', milli),
      Other: otherQuotas,
    })), note('An amount without a bar is unlimited.')),
  ];
}

export async function poolsView(query, route) {
  const response = await query('pools', { page: route.parameters.page });
  return [
    h('h1', {}, 'Pools'),
    section('Storage, networks and licences',
      listing(route, 'page', response, table(response.pools, 'There are no pools.', {
        Pool: ({ object }) => object.name,
        Booked: ({ object }) => againstQuota(object.used, object.allocatable, number),
        Claims: ({ object }) => number(object.claims),
        Nodes: ({ object }) => number(object.nodes),
        Selector: ({ summary }) => prose(summary),
      })), note('Storage is in GiB. An amount without a bar is unlimited.')),
  ];
}

const TRACKING_NOTES = {
  NOT_BUILT: 'This build does not track allocations. Build blixardd with --config=allocation-tracking.',
  NO_SITES: 'Start the replica with BLIXARD_TRACK_ALLOCATION_SITES=sampled to record call sites.',
  SAMPLED_SITES: 'The figures are estimated from a sample.',
  ALL_SITES: 'Every allocation is counted.',
};

function hitRate({ hits = 0, misses = 0 }) {
  const lookups = Number(hits) + Number(misses);
  return lookups === 0 ? '–' : `${percent(hits, lookups)}% of ${number(lookups)}`;
}

export async function memoryView(query) {
  const { memory, replicaId } = await query('memory');
  return [
    h('h1', {}, `Memory of replica ${replicaId}`),
    section('String pool and caches', table(memory.caches, 'There are no caches.', {
      Name: (cache) => cache.name,
      Entries: (cache) => number(cache.entries),
      Size: (cache) => bytes(cache.bytes),
      'Hit rate': hitRate,
    })),
    section('Pools', table(memory.pools, 'There are no pools.', {
      Name: (pool) => pool.name,
      'In use': ({ live = 0, idle = 0 }) => bar(live, Number(live) + Number(idle)),
      Peak: (pool) => number(pool.peak),
      Size: (pool) => bytes(pool.bytes),
      'Hit rate': hitRate,
      Exhausted: (pool) => number(pool.exhausted),
    })),
    section('Top allocation sites', note(TRACKING_NOTES[memory.tracking ?? 'NOT_BUILT']), memory.sites &&
      table(memory.sites, '', {
        Allocated: (site) => bytes(site.bytes),
        Live: (site) => bytes(site.liveBytes),
        Allocations: (site) => number(site.allocations),
        Stack: (site) => prose(lines(site.frames)),
      })),
  ];
}

export async function groupsView(query, route) {
  const response = await query('groups', { page: route.parameters.page });
  return [
    h('h1', {}, 'Groups'),
    section('Placement groups', listing(route, 'page', response, table(response.groups, 'There are no groups.', {
      Group: ({ name, object }) => link(name, 'vms', { group: object.name, owner: object.tenant }),
      Members: ({ object }) => number(object.members),
      Rules: ({ summary, object }) => prose(h('span', { class: object.violatedRules && 'bad' }, summary)),
    }))),
  ];
}
