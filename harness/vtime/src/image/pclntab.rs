//! Reads the function table of Go 1.18 and later. See `runtime/symtab.go` for the format.

use super::elf::{Image, name_at};

/// The indices of the words in `runtime.moduledata` that both formats share.
const NAMES_WORD: usize = 1;
const UNITS_WORD: usize = 4;
const FILES_WORD: usize = 7;
const VALUES_WORD: usize = 10;
const FUNCTIONS_WORD: usize = 13;
const COUNT_WORD: usize = 17;
const TEXT_WORD: usize = 22;

/// The offsets of the fields in `runtime._func` that both formats share.
const NAME_FIELD: usize = 4;
const FILES_FIELD: usize = 20;
const LINES_FIELD: usize = 24;
const PCDATA_COUNT_FIELD: usize = 28;
const UNIT_FIELD: usize = 32;

const PCDATA_UNSAFE_POINT: usize = 0;
const PCDATA_INLINE_INDEX: usize = 2;
const FUNCDATA_INLINE_TREE: usize = 3;

/// The value of every instruction in a table that is absent. It means "safe" and "not inlined".
const NO_VALUE: i32 = -1;

/// The parts of the layout that depend on the version.
struct Format {
    magic: [u8; 8],
    function_bytes: usize,
    inlined_call_bytes: usize,
    parent_pc_field: usize,
    /// The index of `gofunc` in `runtime.moduledata`.
    funcdata_word: usize,
}

/// The formats of Go 1.18 and of Go 1.20.
const FORMATS: [Format; 2] = [
    Format {
        magic: [0xf0, 0xff, 0xff, 0xff, 0, 0, 1, 8],
        function_bytes: 40,
        inlined_call_bytes: 20,
        parent_pc_field: 16,
        funcdata_word: 38,
    },
    Format {
        magic: [0xf1, 0xff, 0xff, 0xff, 0, 0, 1, 8],
        function_bytes: 44,
        inlined_call_bytes: 16,
        parent_pc_field: 8,
        funcdata_word: 40,
    },
];

/// The tables of one executable. Each slice extends to the end of its segment.
pub(super) struct Module<'a> {
    format: &'static Format,
    names: &'a [u8],
    units: &'a [u8],
    files: &'a [u8],
    values: &'a [u8],
    functions: &'a [u8],
    funcdata: &'a [u8],
    text: &'a [u8],
    text_address: u64,
    function_count: usize,
}

/// A compiled function.
pub(super) struct Function<'a> {
    pub(super) name: &'a [u8],
    pub(super) address: u64,
    pub(super) code: &'a [u8],
    /// Its `runtime._func`.
    fields: &'a [u8],
}

/// The values of one property, each with the offset at which its range of instructions ends.
#[derive(Default)]
struct ValueTable(Vec<(u32, i32)>);

/// The properties of the instructions of one function, by their offsets.
pub(super) struct Instructions<'a> {
    module: &'a Module<'a>,
    unit: usize,
    files: ValueTable,
    lines: ValueTable,
    unsafe_points: ValueTable,
    inline_indices: ValueTable,
    inline_tree: &'a [u8],
}

/// Returns `PATH:LINE` for each of the link-time `addresses` in the contents of a Go executable.
pub(crate) fn source_lines(bytes: &[u8], addresses: &[u64]) -> Option<Vec<String>> {
    let image = Image::parse(bytes)?;
    let module = Module::find(&image)?;
    let to_line = |&address: &u64| {
        let function = module
            .functions()
            .take_while(|function| function.address <= address)
            .last()?;
        let offset = u32::try_from(address - function.address).ok()?;
        let instructions = module.instructions(&function)?;
        let path = String::from_utf8_lossy(instructions.file(offset)?);
        Some(format!("{path}:{}", instructions.line(offset)))
    };
    Some(addresses.iter().filter_map(to_line).collect())
}

impl<'a> Module<'a> {
    /// Finds `runtime.moduledata`, which is in one of the last segments.
    pub(super) fn find(image: &Image<'a>) -> Option<Self> {
        image.segments.iter().rev().find_map(|(_, bytes)| {
            let (words, _) = bytes.as_chunks();
            (0..words.len()).find_map(|start| Self::parse(image, &words[start..]))
        })
    }

    fn parse(image: &Image<'a>, words: &[[u8; 8]]) -> Option<Self> {
        let word = |index: usize| words.get(index).copied().map(u64::from_le_bytes);
        let table = |index| image.tail(word(index)?);

        let header = table(0)?;
        let format = FORMATS
            .iter()
            .find(|format| header.starts_with(&format.magic))?;
        let function_count = read_u32(header, format.magic.len())?;
        // The last entry only marks the end of the code.
        if word(COUNT_WORD)? != function_count as u64 + 1 {
            return None;
        }

        Some(Self {
            format,
            names: table(NAMES_WORD)?,
            units: table(UNITS_WORD)?,
            files: table(FILES_WORD)?,
            values: table(VALUES_WORD)?,
            functions: table(FUNCTIONS_WORD)?,
            funcdata: table(format.funcdata_word).unwrap_or_default(),
            text: table(TEXT_WORD)?,
            text_address: word(TEXT_WORD)?,
            function_count,
        })
    }

    /// Iterates over the functions in the order of their addresses. They do not overlap.
    pub(super) fn functions(&self) -> impl Iterator<Item = Function<'a>> {
        (0..self.function_count).map_while(|index| {
            let entry = self.functions.get(8 * index..)?;
            let start = read_u32(entry, 0)?;
            let fields = self.functions.get(read_u32(entry, 4)?..)?;
            let next_start = read_u32(entry, 8)?;
            Some(Function {
                name: name_at(self.names, read_u32(fields, NAME_FIELD)?)?,
                address: self.text_address.checked_add(start as u64)?,
                code: self.text.get(start..next_start)?,
                fields,
            })
        })
    }

    /// Returns the path of the file in which a function starts.
    pub(super) fn file_of(&self, function: &Function<'_>) -> Option<&'a [u8]> {
        let start = read_u32(function.fields, FILES_FIELD)?;
        let files = ValueTable::decode(self.values.get(start..)?, 1)?;
        self.file(read_u32(function.fields, UNIT_FIELD)?, files.get(0))
    }

    fn file(&self, unit: usize, number: i32) -> Option<&'a [u8]> {
        let index = unit + usize::try_from(number).ok()?;
        name_at(self.files, read_u32(self.units, 4 * index)?)
    }

    /// Decodes the tables of a function.
    pub(super) fn instructions(&self, function: &Function<'_>) -> Option<Instructions<'_>> {
        let field = |offset| read_u32(function.fields, offset);
        let table = |offset| match field(offset)? {
            0 => Some(ValueTable::default()),
            start => ValueTable::decode(self.values.get(start..)?, function.code.len()),
        };

        // Two arrays follow the fields: `pcdata`, and then `funcdata`.
        let array_offset = |index| self.format.function_bytes + 4 * index;
        let pcdata_count = field(PCDATA_COUNT_FIELD)?;
        let pcdata = |index| {
            if index < pcdata_count {
                table(array_offset(index))
            } else {
                Some(ValueTable::default())
            }
        };
        let tree_start = field(array_offset(pcdata_count + FUNCDATA_INLINE_TREE));

        Some(Instructions {
            module: self,
            unit: field(UNIT_FIELD)?,
            files: table(FILES_FIELD)?,
            lines: table(LINES_FIELD)?,
            unsafe_points: pcdata(PCDATA_UNSAFE_POINT)?,
            inline_indices: pcdata(PCDATA_INLINE_INDEX)?,
            inline_tree: tree_start
                .and_then(|start| self.funcdata.get(start..))
                .unwrap_or_default(),
        })
    }
}

impl Instructions<'_> {
    /// Returns whether the compiler allows a preemption before this instruction.
    pub(super) fn is_safe_point(&self, offset: u32) -> bool {
        self.unsafe_points.get(offset) == NO_VALUE
    }

    /// Returns the path of the instruction's source file.
    pub(super) fn file(&self, offset: u32) -> Option<&[u8]> {
        self.module.file(self.unit, self.files.get(offset))
    }

    pub(super) fn line(&self, offset: u32) -> i32 {
        self.lines.get(offset)
    }

    /// For inlined code, returns an instruction that has the source position of the call.
    pub(super) fn caller(&self, offset: u32) -> Option<u32> {
        let format = self.module.format;
        let index = usize::try_from(self.inline_indices.get(offset)).ok()?;
        let field = index * format.inlined_call_bytes + format.parent_pc_field;
        Some(read_u32(self.inline_tree, field)? as u32)
    }
}

impl ValueTable {
    /// Decodes pairs of varints: the zigzag difference of the value, and the size of its range.
    fn decode(bytes: &[u8], max_entries: usize) -> Option<Self> {
        let mut reader = gimli::EndianSlice::new(bytes, gimli::LittleEndian);
        let mut read = || u32::try_from(gimli::leb128::read::unsigned(&mut reader).ok()?).ok();

        let mut entries = Vec::new();
        let mut value = NO_VALUE;
        let mut end = 0_u32;
        while entries.len() < max_entries {
            let zigzag = read()?;
            if zigzag == 0 && !entries.is_empty() {
                break;
            }
            value = value.wrapping_add((zigzag >> 1).cast_signed() ^ -(zigzag & 1).cast_signed());
            end = end.checked_add(read()?)?;
            entries.push((end, value));
        }
        Some(Self(entries))
    }

    fn get(&self, offset: u32) -> i32 {
        let index = self.0.partition_point(|(end, _)| *end <= offset);
        self.0.get(index).map_or(NO_VALUE, |(_, value)| *value)
    }
}

fn read_u32(bytes: &[u8], offset: usize) -> Option<usize> {
    let word = bytes.get(offset..)?.first_chunk()?;
    Some(u32::from_le_bytes(*word) as usize)
}
