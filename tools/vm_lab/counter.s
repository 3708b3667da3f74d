# A boot sector that prints a counter to the serial port at every timer tick, 18 times a second.
# With BURN defined, it spins between the ticks. With STORE, it keeps the counter on its disk, at 512 KiB.
# With GROW, it writes to a new part of its disk at every tick.
        .code16
        xor %ax, %ax
        mov %ax, %ds
        xor %esi, %esi          # the counter
.ifdef STORE
        mov $0x4200, %ax        # the BIOS's extended read
        call sector
        mov 0x9000, %esi
.endif
        mov $0x3f8, %dx         # COM1
tick:   sti
.ifdef BURN
        mov 0x46c, %ax          # the BIOS's count of ticks
spin:   cmp 0x46c, %ax
        je spin
.else
        hlt
.endif
        inc %esi
.ifdef STORE
        mov %esi, 0x9000
        mov $0x4300, %ax        # extended write
        call sector
.endif
.ifdef GROW
        addl $8, 0x7c00 + request + 8
        mov $0x4300, %ax
        call sector
.endif
        mov $8, %cx
digit:  rol $4, %esi
        mov %si, %bx
        and $0xf, %bx
        mov 0x7c00 + digits(%bx), %al
        out %al, %dx
        loop digit
        mov $'\n', %al
        out %al, %dx
        jmp tick
sector: pushal
        mov $0x7c00 + request, %si
        mov $0x80, %dl
        int $0x13
        popal
        ret
request: .long 0x10010, 0x9000, 1024, 0 # one sector, its buffer and its number
digits: .ascii "0123456789ABCDEF"
        .org 510
        .word 0xaa55
