// An HTTP function that responds to /f/hello/NAME with a greeting.
//
// Docs/functions/swift.md has the build command.

#![no_std]
use core::ptr::{addr_of, addr_of_mut};

static mut IN: [u8; 17408] = [0; 17408]; // request and response buffers
static mut OUT: [u8; 16384] = [0; 16384];
static mut PLACE: [u32; 8] = [0; 8];

#[panic_handler]
fn panic(_: &core::panic::PanicInfo) -> ! {
    core::arch::wasm32::unreachable()
}

#[no_mangle]
pub extern "C" fn quell_abi() -> i32 {
    1 << 16
}

#[no_mangle]
pub unsafe extern "C" fn quell_io() -> i32 {
    let (from, to) = (addr_of!(IN) as u32, addr_of!(OUT) as u32);
    PLACE = [from, 17408, to, 16384, 0, 0, 0, 0];
    addr_of!(PLACE) as i32
}

/// Handles /f/hello/NAME.
#[no_mangle]
pub unsafe extern "C" fn quell_handle(kind: i32, length: i32) -> i32 {
    let request = &(*addr_of!(IN))[..length as usize];
    let out = &mut *addr_of_mut!(OUT);
    let number = |at: usize| u32::from_le_bytes(request[at..at + 4].try_into().unwrap());
    let (mut at, mut name) = (64, &request[..0]);
    for _ in 0..number(44) {
        let (tag, count) = (number(at), number(at + 4) as usize);
        at += 8 + count;
        if tag == 2 {
            name = &request[at - count..at]; // 2: the path
        }
    }
    if kind != 3 || name.len() > 1024 {
        return -1;
    }
    out[..32].fill(0);
    out[..2].copy_from_slice(&200u16.to_le_bytes());
    out[16] = 2; // fields
    let mut end = 32;
    for (tag, parts) in [(1u32, [&b"text/plain"[..], b"", b""]), (2, [b"Hello, ", name, b"!\n"])] {
        let count = parts.iter().map(|part| part.len()).sum::<usize>() as u32;
        for part in [&tag.to_le_bytes()[..], &count.to_le_bytes()].into_iter().chain(parts) {
            out[end..end + part.len()].copy_from_slice(part);
            end += part.len();
        }
    }
    end as i32
}
