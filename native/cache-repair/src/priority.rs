//! Lets proofs and their reads go first.

use std::io;

/// Sets nice 19 and, on Linux, the idle I/O class. Only threads that start later inherit them.
pub fn lower_priority() -> io::Result<()> {
    rustix::process::setpriority_process(None, 19)?;
    #[cfg(target_os = "linux")]
    {
        // linux/ioprio.h.
        const WHO_PROCESS: libc::c_int = 1;
        const CLASS_IDLE: libc::c_int = 3 << 13;
        // SAFETY: the call takes only integers.
        #[allow(unsafe_code)]
        if unsafe { libc::syscall(libc::SYS_ioprio_set, WHO_PROCESS, 0, CLASS_IDLE) } != 0 {
            return Err(io::Error::last_os_error());
        }
    }
    Ok(())
}
