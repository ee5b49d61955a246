//! A conversation's scope: its group, a pending commit, and the epochs that it has reached.

use crate::device::Device;
use crate::error::{Result, Status::*, stored};
use crate::fields::{Reader, Writer};
use crate::group::Group;
use crate::identity::{Id, digest};
use crate::records::Records;
use crate::{ledger, message, trust};

const EPOCH: &str = "epoch";
const RATCHETS: &str = "ratchets";
/// Both records of the group as it will be after this device's commit.
const PENDING: &str = "pending";
/// The highest epoch reached in each of the latest groups, oldest first.
const REACHED: &str = "reached";
const MAX_REACHED: usize = 1024;

type Reached = Vec<(Vec<u8>, u64)>;

pub struct Conversation {
    id: Id,
    pub records: Records,
    /// Parsed from the records on first use.
    group: Option<Group>,
    /// Whether the group's ratchets are ahead of their record.
    unsaved: bool,
    /// The digest of what the last audience was made from, and its ID.
    pub last_audience: Option<(Id, Id)>,
}

impl Conversation {
    pub fn new(id: Id, records: Records) -> Self {
        Self { id, records, group: None, unsaved: false, last_audience: None }
    }

    pub fn has_group(&self) -> bool {
        self.records.get(EPOCH).is_some()
    }

    pub fn has_pending(&self) -> bool {
        self.records.get(PENDING).is_some()
    }

    fn parse_group(&self) -> Result<Group> {
        let epoch = self.records.get(EPOCH).ok_or_else(|| NoGroup.error("this device is not in the group"))?;
        Group::load(epoch, self.records.get(RATCHETS).unwrap_or_default())
    }

    pub fn group(&mut self) -> Result<&mut Group> {
        if self.group.is_none() {
            self.group = Some(self.parse_group()?);
        }
        Ok(self.group.as_mut().expect("set above"))
    }

    /// Returns the ID of the audience of an own message in the current epoch.
    pub fn audience(&mut self, device: &Device, waiting: &[Id], now: u64) -> Result<Id> {
        self.group()?;
        let (group, me) = (self.group.as_ref().expect("parsed above"), device.identity()?.leaf.user);
        let inputs = digest(&[&group.roster[..], &device.pins_changed.to_le_bytes(), waiting.as_flattened()].concat());
        let id = match self.last_audience {
            Some((same, id)) if same == inputs => id,
            _ => ledger::audience(&mut self.records, &device.records, group, me, waiting, now)?,
        };
        self.last_audience = Some((inputs, id));
        Ok(id)
    }

    /// Runs an operation that advances a ratchet if it succeeds.
    pub fn advance<T>(&mut self, operation: impl FnOnce(&mut Group) -> Result<T>) -> Result<T> {
        let result = operation(self.group()?)?;
        self.unsaved = true;
        Ok(result)
    }

    pub fn save_ratchets(&mut self) -> Result<()> {
        if let (true, Some(group)) = (self.unsaved, &mut self.group) {
            self.records.set(RATCHETS, group.ratchets()?);
            self.unsaved = false;
        }
        Ok(())
    }

    /// Returns the group for a handshake to consume. The records keep the current epoch.
    pub fn take_group(&mut self) -> Result<Group> {
        self.save_ratchets()?;
        self.group.take().map_or_else(|| self.parse_group(), Ok)
    }

    /// Checks that this device may enter a group's epoch, and returns the next `REACHED` record.
    fn admit(&self, next: &Group) -> Result<Reached> {
        Invalid.unless(next.id().starts_with(&self.id), "the group is of another conversation")?;
        let mut reached: Reached = self.records.decode(REACHED)?;
        let replayed = reached.iter().any(|(id, epoch)| id == next.id() && *epoch >= next.epoch());
        Replay.unless(!replayed, "this device has already been in that epoch or a later one")?;
        reached.retain(|(id, _)| id != next.id());
        reached.push((next.id().to_vec(), next.epoch()));
        reached.drain(..reached.len().saturating_sub(MAX_REACHED));
        Ok(reached)
    }

    /// Makes a group the current one, and returns the users whose keys changed.
    fn enter(&mut self, mut next: Group, device: &mut Device, at: u64) -> Result<Vec<Id>> {
        let reached = self.admit(&next)?;
        next.since = at;
        let (epoch, ratchets) = next.records()?;
        let changed = trust::observe(&mut self.records, &mut device.records, &next.leaves)?;
        self.drop_group();
        self.records.encode(REACHED, &reached);
        self.records.set(EPOCH, epoch);
        self.records.set(RATCHETS, ratchets);
        self.group = Some(next);
        Ok(changed)
    }

    pub fn set_pending(&mut self, mut next: Group) -> Result<()> {
        self.admit(&next)?;
        let (epoch, ratchets) = next.records()?;
        let mut record = Writer::default();
        record.bytes(epoch).bytes(ratchets);
        self.records.set(PENDING, record.0);
        Ok(())
    }

    pub fn confirm(&mut self, device: &mut Device, at: u64) -> Result<Vec<Id>> {
        let mut record = Reader(self.records.get(PENDING).ok_or_else(|| State.error("no commit is pending"))?);
        let (epoch, ratchets) = stored("pending commit", || Ok((record.bytes()?, record.bytes()?)))?;
        self.enter(Group::load(epoch, ratchets)?, device, at)
    }

    pub fn abandon(&mut self) {
        self.records.delete(PENDING);
    }

    pub fn drop_group(&mut self) {
        for key in [EPOCH, RATCHETS, PENDING] {
            self.records.delete(key);
        }
        self.group = None;
        self.unsaved = false;
    }

    /// Returns the users whose keys changed, or `None` if the commit removes this device.
    pub fn process(&mut self, device: &mut Device, commit: &[u8], roster: &[u8], at: u64) -> Result<Option<Vec<Id>>> {
        let commit = message::commit(commit)?;
        let next = self.take_group()?.process(commit)?;
        Invalid.unless(next.roster == roster, "the tree does not match the roster")?;
        if !next.mls.is_active() {
            self.drop_group();
            return Ok(None);
        }
        self.enter(next, device, at).map(Some)
    }

    pub fn welcome(
        &mut self,
        device: &mut Device,
        welcome: &[u8],
        tree: &[u8],
        roster: &[u8],
        at: u64,
    ) -> Result<Vec<Id>> {
        let welcome = message::welcome(welcome)?;
        let package = device.package_for(&welcome)?;
        let next = Group::from_welcome(welcome, tree, &package, &device.identity()?.leaf)?;
        Invalid.unless(next.roster == roster, "the tree does not match the roster")?;
        let used = (!package.last_resort).then(|| package.name.to_owned());
        let changed = self.enter(next, device, at)?;
        if let Some(name) = used {
            device.records.delete(&name);
        }
        Ok(changed)
    }
}
